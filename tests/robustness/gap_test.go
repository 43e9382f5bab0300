package robustness

import (
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/load/faults"
	"github.com/partstore/partstore/internal/testprocess"
	"github.com/partstore/partstore/node/admin"
)

// When one node fails, no request to the others may fail, and no write may be lost. These tests
// also print the pauses for docs/reference/benchmarks.md, but assert nothing about their length.

var gapMeasure = flag.Bool("gap.measure", false, "run the TestGapWhen tests with the default gossip_probe_timeout")

// gapFault injects a fault into a node. confirm waits for evidence that it took effect.
type gapFault func(c *cluster, victim int) (confirm, repair func())

func TestGapWhenANodeIsKilled(t *testing.T) { checkGap(t, takeOffline(faults.Kill)) }

func TestGapWhenANodeFreezes(t *testing.T) { checkGap(t, takeOffline(faults.Freeze)) }

func takeOffline(kind faults.Kind) gapFault {
	return func(c *cluster, victim int) (confirm, repair func()) {
		isVictim := func(n admin.NodeRef) bool { return n.Name == fmt.Sprint("node", victim) }
		return func() {
			c.AwaitStatus(1, "the node is reported offline", func(s admin.Status) bool { return slices.ContainsFunc(s.Down, isVictim) })
		}, c.inject(kind, victim)
	}
}

// TestGapWhenADriveIsSlow makes every sync of a node take two seconds longer.
func TestGapWhenADriveIsSlow(t *testing.T) {
	strace, err := exec.LookPath("strace")
	if err != nil {
		t.Skip("SKIPPED: slow syncs need strace:", err)
	}
	checkGap(t, func(c *cluster, victim int) (confirm, repair func()) {
		p := testprocess.Spawn(t, exec.Command(strace, "-f", "-p", strconv.Itoa(c.PID(victim)), "-e", "signal=none",
			"-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:delay_enter=2000000"), testprocess.Options{})
		attached := func() bool { return strings.Contains(p.Output(), " attached") }
		c.Eventually("strace attaches or exits", func() bool { return attached() || !p.Running() })
		if !attached() {
			t.Skip("SKIPPED: strace may not attach:", p.Output())
		}
		return func() {
			p.Eventually("a delayed sync", func() bool { return strings.Contains(p.Output(), "(DELAYED)") })
		}, func() { p.Stop(syscall.SIGINT) }
	})
}

// checkGap runs clients before, during and after a fault of a follower that they do not connect to.
func checkGap(t *testing.T, inject gapFault) {
	t.Parallel()
	startCluster := testprocess.Start
	if *gapMeasure {
		startCluster = testprocess.StartWithDefaultProbe
	}
	c := withBucket(startCluster(t, testprocess.Config{Partd: partd}))
	victim := c.Nodes()
	if c.withRole(admin.RoleLeader) == victim {
		victim--
	}
	var confirm, repair func()
	before := c.serveDuring("healthy", victim, func() {})
	during := c.serveDuring(fmt.Sprintf("node %d failed", victim), victim, func() {
		confirm, repair = inject(c, victim)
		repair = sync.OnceFunc(repair)
		t.Cleanup(repair) // a frozen node cannot be stopped
	})
	confirm()
	after := c.serveDuring("repaired", victim, repair)
	c.AwaitReady()
	for _, written := range []book{before, during, after} {
		written.verify()
	}
}

// gapSamples is how many writes, and reads, show one state of the cluster.
const gapSamples = 60

// serveDuring writes and reads through all nodes but one during a change. Every request must succeed
// at the first attempt. It returns the ledger of the writes.
func (c *cluster) serveDuring(state string, victim int, change func()) book {
	c.T.Helper()
	clients := func(seed uint64, file string) *running {
		cfg := c.loadConfig(4, seed, upTo(c.Nodes(), victim)...)
		cfg.Timeout = waitTimeout
		return c.newBook().start(cfg, file)
	}
	loads := map[string]*running{
		"put_object": clients(1, "{keys: {count: 4}, mix: [{do: put, size: 1MiB}]}"),
		"get":        clients(2, "{keys: {count: 1, size: 1MiB}, mix: [{do: get}]}"),
	}
	change()
	for _, l := range loads {
		c.progress(gapSamples, l.successes)
	}
	for name, l := range loads {
		if r := l.stop(); r.Errors > 0 {
			c.T.Errorf("%s, %s: %d requests failed: %v", name, state, r.Errors, r.Operations[name].Errors)
		}
		c.T.Logf("%s, %s: %s", name, state, describe(l.Lap()))
	}
	return loads["put_object"].book
}
