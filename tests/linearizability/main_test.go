// Package linearizability runs partd processes in separate network namespaces, injects process and
// network faults, and checks that all client responses are linearizable.
//
// A run is a sequence of rounds. Each round injects faults while the clients of several histories
// work, removes the faults, reads the final state, and checks each history. The run's seed and the
// round's number determine a round, so it can be repeated alone.
//
// Sixteen clients, in four histories, use both APIs on the same keys through random nodes. One
// history has a bucket with versioning, object lock and a changing quota. Each round has two
// faults (nemesis_test.go), mostly of the leader. A frozen node resumes with requests that were
// sent while it was frozen, so a leader that did not confirm its leadership would return stale
// data. The registries take a snapshot every 200 entries.
//
// A run fails if a fault was tried twice and never confirmed, or if a history cannot be checked
// within two minutes. Histories with fewer than 60 definite responses do not count. A history ends
// after 32 indefinite operations, because each one doubles the search space. A versioned bucket is
// checked as a whole instead of key by key, so its history ends after 10 indefinite writes.
// A run also fails if none of its checked reads went through a non-voter.
package linearizability

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	histories = flag.Int("histories", 12, "histories that must be checked, however long it takes")
	onlyRound = flag.Int("round", -1, "run this round of the seed and no other")
	only      = flag.String("only", "", "no faults but those whose name contains `text`")
	saveDir   = flag.String("save", filepath.Join(os.TempDir(), "partstore-histories"), "`directory` for histories that are not linearizable")
	showAll   = flag.Bool("narrate", false, "print each fault and history as it happens")
)

const (
	nodes       = 6
	bucket      = "linearizability"
	waitTimeout = 2 * time.Minute // limits every wait; not a performance requirement
)

// partd is the program under test, built once.
var partd string

// noNetwork is why the nodes cannot have machines of their own.
var noNetwork error

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	noNetwork = lan.Isolate()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	sweep()
	dir, err := testbin.Dir()
	if err != nil {
		panic(err)
	}
	partd = filepath.Join(dir, "partd")
	return m.Run()
}

// dirPattern is how a run names its directories: by its process.
const dirPattern = "partstore-linearizability-%d-"

func newDir() (string, error) { return os.MkdirTemp("", fmt.Sprintf(dirPattern+"*", os.Getpid())) }

// sweep removes the directories of runs that were killed. All else of a run
// ends with its process.
func sweep() {
	dirs, err := filepath.Glob(filepath.Join(os.TempDir(), "partstore-linearizability-*"))
	if err != nil {
		panic(err) // a bad pattern
	}
	for _, dir := range dirs {
		var pid int
		if n, _ := fmt.Sscanf(filepath.Base(dir), dirPattern, &pid); n == 1 && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			os.RemoveAll(dir)
		}
	}
}

// cluster is the processes under test and what this program knows of them.
type cluster struct {
	*testprocess.Cluster
	network  *lan.Network // nil: all share loopback
	ownDisks bool         // every registry has one
	end      func()       // stops the nodes and removes their data

	reads atomic.Pointer[readCounts] // counts the reads that begin now; see countNonVoterReads
}

// scope collects cleanups, so that a long run can end each cluster before it starts the next.
type scope struct {
	testing.TB
	cleanups []func()
}

func (s *scope) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *scope) end() {
	for _, f := range s.cleanups {
		defer f()
	}
	s.cleanups = nil
}

// start starts a cluster with a bucket. Where nodes can have no machines of their own, they share
// loopback. If the test fails, the logs are saved under name.
func start(test *testing.T, name string, env ...string) *cluster {
	test.Helper()
	t := &scope{TB: test}
	test.Cleanup(t.end)
	must := testnodes.Observer{T: t}.Must
	dir, err := newDir()
	must(err)
	t.Cleanup(func() { must(os.RemoveAll(dir)) })
	c := &cluster{ownDisks: noDisks() == nil, end: t.end}
	c.reads.Store(new(readCounts))
	cfg := testprocess.Config{Partd: partd, Dir: dir, Nodes: nodes, Env: env}
	for i := 1; c.ownDisks && i <= nodes; i++ {
		must(mountRegistry(cfg.DataDir(i)))
		t.Cleanup(func() { must(unmountRegistry(cfg.DataDir(i))) })
	}
	if noNetwork == nil {
		c.network, err = lan.New(nodes)
		must(err)
		t.Cleanup(c.network.Close)
		cfg.Network = c.network
	}
	t.Cleanup(func() {
		if t.Failed() && c.Cluster != nil {
			c.saveLogs(test, name)
		}
	})
	c.Cluster = testprocess.StartWithDefaultProbe(t, cfg) // short faults must be detected too
	must(c.Client(1).CreateBucket(t.Context(), bucket))
	return c
}

// emptyDir leaves nothing of a node that does not run.
func (c *cluster) emptyDir(i int) error {
	dir := c.DataDir(i)
	if !c.ownDisks {
		return os.RemoveAll(dir)
	}
	return errors.Join(unmountRegistry(dir), os.RemoveAll(dir), mountRegistry(dir))
}

// saveLogs keeps the logs of all nodes for a look, and says where.
func (c *cluster) saveLogs(t *testing.T, name string) {
	t.Helper()
	if err := os.MkdirAll(*saveDir, 0o755); err != nil {
		t.Error(err)
		return
	}
	for i := 1; i <= nodes; i++ {
		b, err := os.ReadFile(c.Log(i))
		if err == nil {
			err = os.WriteFile(filepath.Join(*saveDir, fmt.Sprintf("%s-node%d.log", name, i)), b, 0o600)
		}
		if err != nil {
			t.Error(err)
		}
	}
	t.Logf("the logs of the nodes are %s/%s-node*.log", *saveDir, name)
}

// leader is the node that leads in the highest term anybody knows of, 0 if none
// is known there.
func (c *cluster) leader(ctx context.Context) (node int, term uint64) {
	type answer struct {
		leader int
		term   uint64
	}
	answers := make(chan answer, nodes)
	for i := 1; i <= nodes; i++ {
		go func() { // the loop below waits for it
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			var a answer
			if s, err := c.Admin(i).Status(ctx); err == nil {
				a.term = s.Term
				if s.Leader != nil {
					fmt.Sscanf(s.Leader.Name, "node%d", &a.leader)
				}
			}
			answers <- a
		}()
	}
	for range nodes {
		if a := <-answers; a.term > term || a.term == term && node == 0 {
			node, term = a.leader, a.term
		}
	}
	return node, term
}
