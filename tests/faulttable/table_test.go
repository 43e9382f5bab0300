// Package faulttable injects every single fault into every common shape of cluster, under the load of partload's
// engine. See "The fault table" in docs/design/testing.md.
package faulttable

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	resultsDir = flag.String("results", "../../bin/faulttable", "`directory` for the result, requests and node logs of each cell")
	errIsolate error
)

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	errIsolate = lan.Isolate()
	os.Exit(m.Run())
}

type shape struct{ nodes, drives int }

func (s shape) String() string { return fmt.Sprintf("%dx%d", s.nodes, s.drives) }

var shapes = []shape{{1, 6}, {3, 1}, {3, 4}, {4, 4}, {5, 1}, {6, 1}}

// role is that of the faulty node when the fault begins.
type role string

const (
	leader   role = "leader"
	follower role = "follower" // always a voter
)

var roles = []role{leader, follower}

type cell struct {
	shape shape
	fault fault
	role  role
}

func (c cell) String() string { return fmt.Sprintf("%s/%s/%s", c.shape, c.fault.name, c.role) }

// exists reports whether the table has the cell. A single node gets only the faults of a data drive.
func (c cell) exists() bool {
	if c.fault.under != nil && c.shape.nodes*c.shape.drives > maxSaturatedDrives {
		return false
	}
	if c.fault.start != nil { // a node never starts as the leader
		return c.role == follower && slices.Contains(startShapes, c.shape)
	}
	if c.fault.onlyLoad() { // it affects all nodes, so one role is enough
		return c.role == leader
	}
	return c.shape.nodes > 1 || c.fault.target == dataDrive && c.role == leader
}

// inGate reports whether CI runs the cell.
func (c cell) inGate() bool {
	return c.shape == shape{3, 1} && (c.fault.name == "stop" || c.fault.name == "kill")
}

// inReleaseRun reports whether a release run has the cell. It has every fault in every role on 3 × 1, and the faults of a
// drive also on 1 × 6 and 3 × 4.
func (c cell) inReleaseRun() bool {
	switch {
	case c.fault.under != nil, c.fault.start != nil, c.fault.target == wholeNode:
		return c.shape == shape{3, 1}
	default:
		return c.shape.nodes <= 3
	}
}

// dir is where the cell runs, and keeps its result and logs.
func (c cell) dir() string {
	name := strings.ReplaceAll(c.String(), "/", "-")
	if !testtier.Full() {
		name += "-short" // must not replace a full result
	}
	return filepath.Join(*resultsDir, name)
}

func cells() (all []cell) {
	for _, f := range allFaults {
		for _, s := range shapes {
			for _, r := range roles {
				if c := (cell{s, f, r}); c.exists() {
					all = append(all, c)
				}
			}
		}
	}
	return all
}

const (
	beforeFault = 5 * time.Second
	// settleTime is how long after the fault the median part starts to be measured.
	settleTime = 30 * time.Second
)

// afterFault is how long the load continues after the fault.
func afterFault() time.Duration {
	if !testtier.Full() {
		return 12 * time.Second
	}
	return settleTime + 10*time.Second
}

func TestFaultTable(t *testing.T) {
	testtier.Gate(t)
	if errIsolate != nil {
		t.Skip("SKIPPED: the fault table needs network namespaces:", errIsolate)
	}
	if testtier.Full() {
		t.Cleanup(func() { publish(t) })
	}
	partd := testbin.Path(t, "partd")
	for _, c := range cells() {
		t.Run(c.String(), func(t *testing.T) {
			if !c.inReleaseRun() {
				testtier.Soak(t)
			}
			if !c.inGate() {
				testtier.Slow(t)
			}
			t.Parallel()
			runCell(t, c, partd)
		})
	}
}

func runCell(t *testing.T, c cell, partd string) {
	outcome := newResult(t, c)
	s := startSite(t, c, partd)
	s.assignRole()
	s.awaitClean()
	if c.fault.start != nil {
		s.crashBehindProxies()
	}
	clients := prepareClients(s)
	endWatch := s.watchUndisturbed()
	lift := s.saturate()
	clients.start()
	time.Sleep(beforeFault)
	if c.fault.start == nil {
		s.assignRole() // a busy machine can cause an election
	}
	began := time.Now() // a partition or a full drive takes a moment to inject
	confirm := func() error { return nil }
	if !c.fault.onlyLoad() {
		confirm = c.fault.inject(s)
	}
	hit := time.Now()
	requests := clients.wait()
	lift()
	endWatch()

	outcome.measure(requests, hit)
	s.Must(os.WriteFile(filepath.Join(c.dir(), "requests.txt"), []byte(requests.describe(hit)), 0o600))
	if err := checkFailures(c, requests, began); err != nil {
		t.Errorf("%v:\n%s", err, requests.where(failed).describe(hit))
	}
	if outcome.RunningParts == 0 || len(requests.of(longDownloads, "get").runningAt(hit)) == 0 {
		t.Error("the fault did not hit both a running part and a running download")
	}
	if err := confirm(); err != nil {
		t.Errorf("the fault did not take effect: %v", err)
	}
	clients.verify()
}
