package monitoring

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/testcert"
	"github.com/partstore/partstore/internal/testcluster"
	"github.com/partstore/partstore/node"
)

// A Prometheus that scrapes a cluster has an answer to every query of the boards.
func TestEveryPanelShowsSomething(t *testing.T) {
	program, err := exec.LookPath("prometheus")
	if err != nil {
		t.Skip("SKIPPED: there is no prometheus; Debian has it in the package of that name")
	}
	t.Parallel()
	c, work := startWatched(t)
	ask := startPrometheus(t, program, c.Addrs(1).Admin, c.Addrs(2).Admin, c.Addrs(3).Admin)
	for _, b := range readBoards(t) {
		for _, p := range b.Panels {
			for legend, query := range p.Lines {
				query = strings.NewReplacer("$job", "partstore", "$__rate_interval", "5s").Replace(query)
				c.Await(fmt.Sprintf("%s, %s, %s", b.Title, p.Title, legend), func() error {
					return errors.Join(work(), ask(query)) // rates are of what goes on
				})
			}
		}
	}
}

// startWatched starts a cluster whose nodes have all that a metric can be about. Work has
// it write, read and refuse something.
func startWatched(t *testing.T) (c *testcluster.Cluster, work func() error) {
	const bucket = "watched"
	dir, pair := t.TempDir(), testcert.New(t, time.Hour) // its end is a finding
	cert, key := pair.Write(t, dir)
	c = testcluster.Start(t, 3, layout.Scheme{}, func(cfg *node.Config) {
		cfg.OutGrace = 20 * time.Second // the leader looks for what is wrong eight times in that
		cfg.ClientTLSCert, cfg.ClientTLSKey, cfg.BackupDir = cert, key, dir
	})
	client := c.Client(1)
	client.Endpoint = "https://" + c.Addrs(1).Client
	client.HTTP = &http.Client{Transport: &http.Transport{TLSClientConfig: testcert.Trusting(pair)}}
	return c, func() error {
		_ = client.CreateBucket(t.Context(), bucket) // refused from the second time on
		if err := client.PutObject(t.Context(), bucket, "k", bytes.NewReader(make([]byte, 200_000)), 200_000); err != nil {
			return err
		}
		body, err := client.GetObject(t.Context(), bucket, "k", "")
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, body)
		return errors.Join(err, body.Close())
	}
}

// startPrometheus has one scrape the nodes each second, and returns what asks it: no value is
// an error.
func startPrometheus(t *testing.T, program string, targets ...string) (ask func(query string) error) {
	t.Helper()
	dir := t.TempDir()
	config := fmt.Sprintf("scrape_configs: [{job_name: partstore, scrape_interval: 1s, static_configs: [{targets: ['%s']}]}]\n", strings.Join(targets, "', '"))
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	// It cannot say which port it got. An address of its own has all of them.
	address := fmt.Sprintf("127.%d.%d.%d:9090", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
	cmd := exec.Command(program, "--config.file="+filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+address)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	})
	return func(query string) error {
		resp, err := http.Get("http://" + address + "/api/v1/query?query=" + url.QueryEscape(query))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil {
			return err
		}
		var answer struct {
			Data struct{ Result []json.RawMessage }
		}
		if err := json.Unmarshal(text, &answer); err != nil || len(answer.Data.Result) == 0 {
			return fmt.Errorf("%s: %s", query, text)
		}
		return nil
	}
}
