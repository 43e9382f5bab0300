package mc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	// readyTimeout is for a server on this machine, where a health check needs an answer.
	readyTimeout = 10 * time.Second
	// remoteReadyTimeout is for an init container, which often asks only once.
	remoteReadyTimeout = 5 * time.Minute
	readyRetry         = 250 * time.Millisecond
)

// ready waits for the server of an alias. A name that is not defined means the node in this container.
func ready(s *session, flags flagSet) action {
	onlyReads := flags.bool("cluster-read")
	maintenance := flags.bool("maintenance")
	return func(ctx context.Context, operands []string) error {
		switch {
		case *maintenance:
			return errors.New(`--maintenance is not supported; use "partctl node ok-to-stop"`)
		case len(operands) != 1 || strings.Contains(operands[0], ":"):
			return errors.New(`give one alias, as in "mc ready local"`)
		}
		name := strings.TrimSuffix(operands[0], "/")
		a, err := s.definedAlias(name)
		if err != nil {
			return err
		}
		target, timeout := func() string { return s.AdminURL() + "/readyz" }, readyTimeout
		if a != nil {
			path := "/minio/health/cluster"
			if *onlyReads {
				path += "/read"
			}
			target = func() string { return strings.TrimRight(a.URL, "/") + path }
			if !isLoopback(a.URL) {
				timeout = remoteReadyTimeout
			}
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if err := s.awaitReady(ctx, target); err != nil {
			return fmt.Errorf("the cluster '%s' is not ready: %w", name, explain(err))
		}
		s.printf(fields{"alias": name, "healthy": true}, "The cluster '%s' is ready", name)
		return nil
	}
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

func (s *session) awaitReady(ctx context.Context, target func() string) (last error) {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: (&net.Dialer{Timeout: connectTimeout}).DialContext}
	if strings.HasPrefix(target(), "https:") {
		var err error
		if transport.TLSClientConfig, err = s.tlsConfig(); err != nil {
			return err
		}
	}
	for {
		err := probe(ctx, transport, target())
		if err == nil || isUntrusted(err) {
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
