package robustness

import (
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/faults"
	"github.com/partstore/partstore/internal/load"
	"github.com/partstore/partstore/internal/load/ledger"
	"github.com/partstore/partstore/internal/load/mix"
	"github.com/partstore/partstore/internal/load/report"
)

// running is a load of the engine behind partload, with a ledger.
type running struct {
	*load.Load
	c    *cluster
	cfg  load.Config
	book *ledger.File
	stop func() *report.Report // ends it; any finding fails the test
}

// loadConfig is that of clients who ask all nodes but some, and do not give up.
func (c *cluster) loadConfig(clients int, seed uint64, but ...int) load.Config {
	cfg := load.Defaults()
	cfg.AccessKeyID, cfg.SecretAccessKey, cfg.Bucket = c.AccessKeyID, c.SecretAccessKey, bucket
	cfg.Clients, cfg.Seed, cfg.Keep = clients, seed, true
	cfg.Timeout, cfg.Retries = requestPatience, int(patience/time.Second)
	for i := 1; i <= c.Nodes(); i++ {
		if !slices.Contains(but, i) {
			cfg.Endpoints = append(cfg.Endpoints, c.Endpoint(i))
		}
	}
	return cfg
}

// startMix starts the load of a workload file.
func (c *cluster) startMix(cfg load.Config, file string) *running {
	c.t.Helper()
	m, err := mix.Parse([]byte(file))
	c.must(err)
	cfg.Mixes = []mix.Mix{m}
	return c.startLoad(cfg)
}

func (c *cluster) startLoad(cfg load.Config) *running {
	c.t.Helper()
	book, err := ledger.Append(filepath.Join(c.t.TempDir(), "ledger"))
	c.must(err)
	c.must(book.Start(cfg.Head()))
	l, err := load.New(cfg, book)
	c.must(err)
	c.must(l.Prepare(c.t.Context()))
	var measuring sync.WaitGroup
	var r *report.Report
	measuring.Go(func() {
		r, err = l.Measure(c.t.Context())
		if err := errors.Join(err, r.Found.Err(), l.CleanUp(c.t.Context())); err != nil {
			c.t.Errorf("%v\n%v", err, r.Details())
		}
	})
	c.t.Cleanup(func() { measuring.Wait(); book.Close() })
	return &running{l, c, cfg, book, func() *report.Report {
		l.Stop("test")
		measuring.Wait()
		return r
	}}
}

func (r *running) successes() int {
	total, _ := r.Total()
	return int(total.Count)
}

// verify holds every node against the ledger.
func (r *running) verify() {
	r.c.t.Helper()
	v, err := load.Verify(r.c.t.Context(), r.cfg, r.book, func(int, int) {})
	r.c.must(err)
	if v.Err() != nil || v.Verified == 0 {
		r.c.t.Errorf("%+v", v)
	}
	r.c.t.Logf("%d writes acknowledged, %d verified, %d ambiguous", v.Acknowledged, v.Verified, v.Ambiguous)
}

// hurt does a fault to nodes, all at once, until mend is called.
func (c *cluster) hurt(do faults.Kind, nodes ...int) (mend func()) {
	c.t.Helper()
	undo, err := faults.Over(c.Cluster).Hurt(c.t.Context(), faults.Fault{Do: do}, nodes...)
	c.must(err)
	return func() { c.must(undo()) }
}
