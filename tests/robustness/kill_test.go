// Package robustness tests real processes that are killed (SIGKILL) or frozen (SIGSTOP) at
// arbitrary times.
package robustness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/load/faults"
	"github.com/partstore/partstore/internal/load/processes"
	"github.com/partstore/partstore/internal/qsclient"
	"github.com/partstore/partstore/internal/testbin"
	"github.com/partstore/partstore/internal/testrand"
)

const (
	bucket   = "robustness"
	patience = 2 * time.Minute // bounds every wait; no claim about speed

	// requestPatience is how long a client waits for a node that says nothing
	// before it turns to another.
	requestPatience = 20 * time.Second
)

// The programs under test, built once.
var partd, partctl string

func TestMain(m *testing.M) {
	dir, err := testbin.Dir()
	if err != nil {
		panic(err)
	}
	partd, partctl = filepath.Join(dir, "partd"), filepath.Join(dir, "partctl")
	m.Run()
}

// cluster is processes, six or seven, and what clients know of them.
type cluster struct {
	*processes.Cluster
	t    *testing.T
	dir  string // node i lives in node<i> below it
	http *http.Client
}

// start starts six processes with a bucket. Most of a test is waiting for
// drives and elections, so tests run side by side.
func start(t *testing.T) *cluster {
	t.Helper()
	return startNodes(t, 6)
}

// startNodes is start with so many processes, and more in their environment.
func startNodes(t *testing.T, nodes int, env ...string) *cluster {
	t.Helper()
	t.Parallel()
	return run(t, processes.Config{Partd: partd, Dir: t.TempDir(), Nodes: nodes, Env: env})
}

// run starts a cluster and makes a bucket.
func run(t *testing.T, cfg processes.Config) *cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	dir := cfg.Dir
	running, err := processes.Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{Cluster: running, t: t, dir: dir, http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
	t.Cleanup(func() {
		c.http.CloseIdleConnections()
		if err := running.Close(); err != nil {
			t.Errorf("nodes did not stop with status 0: %v", err)
		}
		if t.Failed() {
			c.showLogs(dir)
		}
	})
	c.ready()
	err = c.insist(func() error { return c.client(1).CreateBucket(t.Context(), bucket) })
	if qsclient.StatusOf(err) != http.StatusConflict { // 503 leaves open whether it was made
		c.must(err)
	}
	return c
}

// insist does what a client does that is answered 503: it comes back. That is
// the answer of a node that cannot know, as during an election of a busy machine.
func (c *cluster) insist(op func() error) (err error) {
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if err = op(); qsclient.StatusOf(err) != http.StatusServiceUnavailable {
			return err
		}
	}
	return fmt.Errorf("for %s: %w", patience, err)
}

// showLogs prints the end of every node's log.
func (c *cluster) showLogs(dir string) {
	for i := range c.Nodes() {
		b, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("node%d.log", i+1)))
		if err == nil {
			c.t.Logf("node%d:\n%s", i+1, b[max(0, len(b)-4000):])
		}
	}
}

func (c *cluster) client(i int) *qsclient.Client {
	return &qsclient.Client{Endpoint: c.Endpoint(i), AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, HTTP: c.http}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// ready waits until every running node is ready and sees the others: a node may
// serve before all have heard that it is there.
func (c *cluster) ready() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	c.must(c.WaitReady(ctx))
	c.nodes().AwaitEachOther()
}

// progress waits until a count has grown by n. However slow the machine, the
// count may not stand still for longer than patience.
func (c *cluster) progress(n int, count func() int) {
	c.t.Helper()
	last := count()
	for target, grew := last+n, time.Now(); last < target; time.Sleep(5 * time.Millisecond) {
		if now := count(); now > last {
			last, grew = now, time.Now()
		} else if time.Since(grew) > patience {
			c.t.Fatalf("no progress within %s after %d; %d were awaited\n%s", patience, last, target, c.nodes().Describe())
		}
	}
}

// underUploads has 64 clients write while f does its worst, then verifies all that was
// acknowledged. Most put parts into uploads that stay open; the others make objects.
func underUploads(t *testing.T, c *cluster, rnd *rand.Rand, f func(progress func())) {
	t.Helper()
	const sizes = "1-400000,100000-400000:3"
	cfg := c.loadConfig(48, rnd.Uint64())
	cfg.Workload, cfg.Parts, cfg.PartSize = "put", 10_000, sizes
	parts := c.newBook().start(cfg)
	objects := c.newBook().start(c.loadConfig(16, rnd.Uint64()), fmt.Sprintf("mix: [{do: upload, size: %q}, {do: put, size: %[1]q}]", sizes))
	c.progress(cfg.Clients, parts.successes) // about so many only open their uploads
	f(func() {
		t.Helper()
		c.progress(75, parts.successes)
	})
	objects.Stop("test")
	parts.stop()
	objects.stop()
	c.ready()
	parts.verify()
	objects.verify()
}

func TestSIGKILLOfOneNodeLosesNothing(t *testing.T) {
	rnd := testrand.New(t)
	c := start(t)
	underUploads(t, c, rnd, func(progress func()) {
		for range 5 {
			progress()
			mend := c.hurt(faults.Kill, 1+rnd.IntN(c.Nodes()))
			progress()
			mend()
			c.ready()
		}
	})
}

func TestSIGKILLOfAllNodesLosesNothing(t *testing.T) {
	rnd := testrand.New(t)
	c := start(t)
	underUploads(t, c, rnd, func(progress func()) {
		for range 2 {
			progress()
			mend := c.hurt(faults.Kill, 1, 2, 3, 4, 5, 6)
			mend()
			c.ready()
		}
		progress()
	})
}

func TestAFrozenNodeLosesNothingAndStopsNobody(t *testing.T) {
	rnd := testrand.New(t)
	c := start(t)
	underUploads(t, c, rnd, func(progress func()) {
		for range 3 {
			progress()
			mend := c.hurt(faults.Freeze, 1+rnd.IntN(c.Nodes()))
			progress()
			mend()
		}
		progress()
	})
}
