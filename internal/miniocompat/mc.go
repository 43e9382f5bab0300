package miniocompat

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/internal/tick"
)

const (
	readyTimeout = 10 * time.Second
	readyRetry   = 250 * time.Millisecond
)

// RunMC runs a command line of mc. Only "ready ALIAS" succeeds. It waits for the server in
// MC_HOST_ALIAS, or else for the node whose admin API is at adminURL().
func RunMC(ctx context.Context, args, environ []string, adminURL func() string, out io.Writer) error {
	if command := mcCommand(args); !strings.HasPrefix(command, "ready ") {
		return fmt.Errorf(`this mc supports only "mc ready ALIAS". Use %s instead; see docs/guides/clients.md#replace-mc-admin`, equivalent(command))
	}
	flags := flag.NewFlagSet("mc", flag.ContinueOnError)
	insecure, asJSON, maintenance := flags.Bool("insecure", false, ""), flags.Bool("json", false, ""), flags.Bool("maintenance", false, "")
	for _, name := range []string{"cluster-read", "quiet", "q", "no-color", "disable-pager"} { // these hold anyway
		flags.Bool(name, false, "")
	}
	words, err := parseInterspersed(flags, args)
	switch {
	case err != nil:
		return fmt.Errorf("mc ready: %w", err)
	case *maintenance:
		return errors.New(`mc ready --maintenance is not supported; use "partctl node ok-to-stop"`)
	case len(words) != 2 || strings.Contains(words[1], ":"):
		return errors.New(`mc ready needs one alias, as in "mc ready local"`)
	}
	alias, env := strings.TrimSuffix(words[1], "/"), readVariables(environ)
	target := func() string { return adminURL() + "/readyz" }
	if host := env["MC_HOST_"+alias]; host != "" {
		scheme, rest, _ := strings.Cut(host, "://")
		if scheme != "http" && scheme != "https" {
			return fmt.Errorf("MC_HOST_%s must begin with http:// or https://", alias)
		}
		address := strings.TrimSuffix(rest[strings.LastIndex(rest, "@")+1:], "/") // the check needs no credentials
		target = func() string { return scheme + "://" + address + "/minio/health/cluster" }
	}
	if err := awaitReady(ctx, target, *insecure || isOn(env["MC_INSECURE"])); err != nil {
		return fmt.Errorf("the cluster '%s' is not ready: %w", alias, err)
	}
	if *asJSON {
		return json.NewEncoder(out).Encode(map[string]any{"status": "success", "alias": alias, "healthy": true})
	}
	_, err = fmt.Fprintf(out, "The cluster '%s' is ready\n", alias)
	return err
}

func awaitReady(ctx context.Context, target func() string, insecure bool) (last error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	transport := &http.Transport{DisableKeepAlives: true}
	if strings.HasPrefix(target(), "https:") {
		transport.TLSClientConfig = &tls.Config{RootCAs: authorities.Public(), InsecureSkipVerify: insecure}
	}
	for {
		err := probe(ctx, transport, target())
		if err == nil || errors.As(err, new(*tls.CertificateVerificationError)) {
			return err
		}
		if tick.Sleep(ctx, readyRetry) != nil {
			return cmp.Or(last, err) // err may only say that the time is up
		}
		last = err
	}
}

func probe(ctx context.Context, transport *http.Transport, url string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	reason, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	return errors.Join(fmt.Errorf("%s %s", resp.Status, strings.TrimSpace(string(reason))), err)
}
