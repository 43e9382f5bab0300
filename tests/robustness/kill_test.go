// Package robustness tests real processes that are killed (SIGKILL) or frozen (SIGSTOP) at
// arbitrary times.
package robustness

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

const (
	bucket      = "robustness"
	waitTimeout = 2 * time.Minute // limits every wait; not a performance requirement

	// requestTimeout is how long a client waits for an unresponsive node before it tries another.
	requestTimeout = 20 * time.Second
)

// The programs under test, built once.
var partd, partctl string

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	dir, err := testbin.Dir()
	if err != nil {
		panic(err)
	}
	partd, partctl = filepath.Join(dir, "partd"), filepath.Join(dir, "partctl")
	m.Run()
}

// cluster is a test cluster with a bucket.
type cluster struct{ *testprocess.Cluster }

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
	return run(t, testprocess.Config{Nodes: nodes, Env: env})
}

// run starts a cluster and creates a bucket.
func run(t *testing.T, cfg testprocess.Config) *cluster {
	t.Helper()
	cfg.Partd = partd
	return withBucket(testprocess.Start(t, cfg))
}

// runWithDefaultProbe is run for tests of failure detection or promised deadlines, and for measurements.
func runWithDefaultProbe(t *testing.T, cfg testprocess.Config) *cluster {
	t.Helper()
	cfg.Partd = partd
	return withBucket(testprocess.StartWithDefaultProbe(t, cfg))
}

func withBucket(started *testprocess.Cluster) *cluster {
	c := &cluster{started}
	c.T.Helper()
	err := c.insist(func() error { return c.Client(1).CreateBucket(c.T.Context(), bucket) })
	if qsclient.StatusOf(err) != http.StatusConflict { // 503 leaves open whether it was made
		c.Must(err)
	}
	return c
}

// insist does what a client does that is answered 503: it comes back. That is
// the answer of a node that cannot know, as during an election of a busy machine.
func (c *cluster) insist(op func() error) (err error) {
	c.T.Helper()
	c.Await("a response other than 503", func() error {
		if err = op(); qsclient.StatusOf(err) == http.StatusServiceUnavailable {
			return err
		}
		return nil
	})
	return err
}

// progress waits until a count has grown by n. The timeout applies to each increase.
func (c *cluster) progress(n int, count func() int) {
	c.T.Helper()
	target := count() + n
	for last := count(); last < target; last = count() {
		c.Eventually(fmt.Sprintf("progress from %d towards %d", last, target), func() bool { return count() > last })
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
	c.AwaitReady()
	parts.verify()
	objects.verify()
}

func TestSIGKILLOfOneNodeLosesNothing(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	c := start(t)
	underUploads(t, c, rnd, func(progress func()) {
		for range 5 {
			progress()
			undo := c.inject(faults.Kill, 1+rnd.IntN(c.Nodes()))
			progress()
			undo()
			c.AwaitReady()
		}
	})
}

func TestSIGKILLOfAllNodesLosesNothing(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	c := start(t)
	underUploads(t, c, rnd, func(progress func()) {
		for range 2 {
			progress()
			undo := c.inject(faults.Kill, 1, 2, 3, 4, 5, 6)
			undo()
			c.AwaitReady()
		}
		progress()
	})
}

func TestAFrozenNodeLosesNothingAndStopsNobody(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	rnd := testrand.New(t)
	c := runWithDefaultProbe(t, testprocess.Config{})
	underUploads(t, c, rnd, func(progress func()) {
		for range 3 {
			progress()
			undo := c.inject(faults.Freeze, 1+rnd.IntN(c.Nodes()))
			progress()
			undo()
		}
		progress()
	})
}
