package robustness

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// book is a ledger of loads that follow each other.
type book struct {
	*ledger.File
	c *cluster
}

func (c *cluster) newBook() book {
	c.T.Helper()
	file, err := ledger.Append(filepath.Join(c.T.TempDir(), "ledger"))
	c.Must(err)
	c.T.Cleanup(func() { file.Close() })
	return book{file, c}
}

// running is a load of the engine behind partload.
type running struct {
	*load.Load
	book
	wait func() *report.Report // for its end; any finding fails the test
}

// loadConfig is that of clients who do not give up, and ask some nodes: by default, all that run.
func (c *cluster) loadConfig(clients int, seed uint64, nodes ...int) load.Config {
	cfg := load.Defaults()
	cfg.AccessKeyID, cfg.SecretAccessKey, cfg.Bucket = c.AccessKeyID, c.SecretAccessKey, bucket
	cfg.Clients, cfg.Seed, cfg.Keep = clients, seed, true
	cfg.Timeout, cfg.Retries = requestTimeout, int(waitTimeout/time.Second)
	for i := 1; i <= c.Nodes(); i++ {
		if nodes == nil && c.Running(i) || slices.Contains(nodes, i) {
			cfg.Endpoints = append(cfg.Endpoints, c.Endpoint(i))
		}
	}
	return cfg
}

// upTo is the first n nodes, but some.
func upTo(n int, but ...int) (nodes []int) {
	for i := 1; i <= n; i++ {
		if !slices.Contains(but, i) {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// start starts a load: that of the workload files, or else the one that cfg names.
func (b book) start(cfg load.Config, files ...string) *running {
	c := b.c
	c.T.Helper()
	for _, file := range files {
		m, err := mix.Parse([]byte(file))
		c.Must(err)
		cfg.Mixes = append(cfg.Mixes, m)
	}
	c.Must(b.Start(cfg.Head()))
	l, err := load.New(cfg, b.File)
	c.Must(err)
	c.Must(l.Prepare(c.T.Context()))
	var measuring sync.WaitGroup
	var r *report.Report
	measuring.Go(func() {
		r, err = l.Measure(c.T.Context())
		if err := errors.Join(err, r.Found.Err(), unclear(r), l.CleanUp(c.T.Context())); err != nil {
			c.T.Errorf("%v\n%v", err, r.Details())
		}
	})
	c.T.Cleanup(measuring.Wait)
	return &running{l, b, func() *report.Report { measuring.Wait(); return r }}
}

// unclear names the errors of servers that are not a clear "not now".
func unclear(r *report.Report) (all error) {
	for name, o := range r.Operations {
		for code, n := range o.Errors {
			if strings.HasPrefix(code, "5") && !strings.HasPrefix(code, "503") {
				all = errors.Join(all, fmt.Errorf("%s: %d × %s", name, n, code))
			}
		}
	}
	return all
}

// fill stores so many objects of some sizes, and returns the keys of all that it names.
func (b book) fill(objects int, sizes string) []string {
	b.c.T.Helper()
	b.start(b.c.loadConfig(4+min(objects/1000, 28), 1), fmt.Sprintf("{keys: {count: %d, size: %q}, mix: [{do: head}]}", objects, sizes)).stop()
	return b.keys()
}

// keys are those of all objects that were written, in order.
func (b book) keys() (keys []string) {
	b.c.T.Helper()
	heads, err := b.Heads()
	b.c.Must(err)
	for _, h := range heads {
		b.c.Must(b.Replay(h, math.MaxInt, func(s *ledger.State) error {
			keys = append(keys, slices.Sorted(maps.Keys(s.Objects))...)
			return nil
		}))
	}
	return keys
}

// verify holds every node that runs against the ledger, and completes its uploads.
func (b book) verify() {
	b.c.T.Helper()
	v, err := load.VerifyCompleting(b.c.T.Context(), b.c.loadConfig(8, 1), b.File, func(int, int) {})
	b.c.Must(err)
	if v.Err() != nil || v.Verified == 0 || v.Bytes == 0 {
		b.c.T.Errorf("%+v", v)
	}
	b.c.T.Logf("%d writes acknowledged, %d verified, %d ambiguous", v.Acknowledged, v.Verified, v.Ambiguous)
}

func (r *running) stop() *report.Report {
	r.Stop("test")
	return r.wait()
}

func (r *running) successes() int {
	total, _ := r.Total()
	return int(total.Count)
}

func describe(lap report.Point) string {
	return fmt.Sprintf("%d done, %d failed, longest gap %.0f ms, p50 %.1f ms, p99 %.1f ms", lap.Count, lap.Errors, lap.Gap, lap.P50, lap.P99)
}

// inject injects a fault into the nodes, all at once. The fault lasts until undo is called.
func (c *cluster) inject(do faults.Kind, nodes ...int) (undo func()) {
	c.T.Helper()
	undoFault, err := faults.Over(c.Cluster.Cluster).Inject(c.T.Context(), faults.Fault{Do: do}, nodes...)
	c.Must(err)
	return func() { c.Must(undoFault()) }
}
