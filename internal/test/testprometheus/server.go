// Package testprometheus runs a real Prometheus server during a test.
package testprometheus

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Config says what to watch, as the job "partstore".
type Config struct {
	Targets  []string // host:port of operator listeners
	Token    string
	Interval time.Duration // of scrapes and of rules
	Rules    []byte        // the content of a rule file; default: none
}

// Server is a Prometheus that runs, or is about to.
type Server struct {
	t            testing.TB
	dir, address string
}

const settings = `global: {scrape_interval: %[1]s, evaluation_interval: %[1]s}
rule_files: [rules.yml]
scrape_configs:
  - {job_name: partstore, authorization: %[2]s, file_sd_configs: [{files: [targets.yml]}]}
`

// Start starts the prometheus in PATH.
func Start(t testing.TB, cfg Config) *Server {
	t.Helper()
	// It cannot say which port it got. An address of its own has all of them; 9090 may be
	// taken on every address, by the Prometheus of the machine.
	s := &Server{t, t.TempDir(), fmt.Sprintf("127.%d.%d.%d:29090", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))}
	authorization := "null"
	if cfg.Token != "" {
		authorization = "{credentials_file: token}"
	}
	s.write("prometheus.yml", fmt.Appendf(nil, settings, cfg.Interval, authorization))
	s.SetTargets(cfg.Targets)
	s.write("rules.yml", cfg.Rules)
	s.SetToken(cfg.Token)
	cmd := exec.Command("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=error", "--web.listen-address="+s.address)
	cmd.Dir, cmd.Stderr = s.dir, t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v; Debian has it in the package of that name", err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	})
	return s
}

// SetTargets changes what is scraped, within seconds.
func (s *Server) SetTargets(targets []string) {
	s.write("targets.yml", fmt.Appendf(nil, `[{targets: ["%s"]}]`, strings.Join(targets, `", "`)))
}

// SetToken changes the token, from the next scrape on.
func (s *Server) SetToken(token string) { s.write("token", []byte(token)) }

func (s *Server) write(name string, content []byte) {
	if err := os.WriteFile(filepath.Join(s.dir, name), content, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// Series returns the labels of all series that a query has now.
func (s *Server) Series(query string) (all []map[string]string, err error) {
	resp, err := http.Get("http://" + s.address + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var answer struct {
		Error string
		Data  struct {
			Result []struct{ Metric map[string]string }
		}
	}
	if json.NewDecoder(resp.Body).Decode(&answer) != nil || answer.Error != "" {
		return nil, fmt.Errorf("%s: %s %s", query, resp.Status, answer.Error)
	}
	for _, r := range answer.Data.Result {
		all = append(all, r.Metric)
	}
	return all, nil
}

// Has returns nil if a query has a value.
func (s *Server) Has(query string) error {
	all, err := s.Series(query)
	if err == nil && len(all) == 0 {
		return fmt.Errorf("%s has no value", query)
	}
	return err
}
