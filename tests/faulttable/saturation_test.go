package faulttable

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// saturation limits one resource equally on all nodes. A crowd of clients then uses it up.
type saturation struct {
	needsDisks bool
	partBytes  int // of the crowd
	limit      func(*site) (lift func())
}

// The limits are low, so that a cell needs little CPU time and does not fill its drives.
const (
	driveRate = 6 << 20 // bytes per second
	linkRate  = 60e6    // bits per second
	cpuQuota  = "15000" // microseconds in each period of 100 ms

	crowdClients = 48
	// maxSaturatedDrives leaves out the shapes whose drives a small machine cannot saturate.
	maxSaturatedDrives = 6
	// saturatedTimeout replaces requestTimeout, because a saturated cluster may be slow.
	saturatedTimeout = 2 * time.Minute
)

var (
	busyDrives = &saturation{needsDisks: true, partBytes: fastPartBytes, limit: limitDrives}
	busyLinks  = &saturation{partBytes: fastPartBytes, limit: limitLinks}
	busyCPUs   = &saturation{partBytes: 16 << 10, limit: limitCPUs}
)

// saturate applies the cell's limit, if it has one.
func (s *site) saturate() (lift func()) {
	if s.cell.fault.under == nil {
		return func() {}
	}
	return s.cell.fault.under.limit(s)
}

func limitDrives(s *site) func() {
	set := func(rate int) {
		for _, disk := range s.disks {
			s.Must(disk.Send(fmt.Sprint("rate ", rate)))
		}
	}
	set(driveRate)
	return func() { set(0) }
}

func limitLinks(s *site) func() {
	s.Must(s.network.LimitRate(linkRate))
	return func() { s.Must(s.network.LimitRate(100 * linkRate)) }
}

// limitCPUs moves each node into a control group of its own.
func limitCPUs(s *site) func() {
	root, quotaFile, unlimited := "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "-1"
	if _, err := os.Stat(filepath.Join(root, quotaFile)); err != nil { // cgroup v2
		root, quotaFile, unlimited = "/sys/fs/cgroup", "cpu.max", "max"
	}
	write := func(group, file, value string) error {
		return os.WriteFile(filepath.Join(group, file), []byte(value), 0o600)
	}
	var groups []string
	for node := 1; node <= s.Nodes(); node++ {
		group, err := os.MkdirTemp(root, "faulttable-")
		if err != nil {
			s.T.Skip("SKIPPED: cannot create a control group:", err)
		}
		s.T.Cleanup(func() {
			s.killNodes()
			s.Must(os.Remove(group))
		})
		if err := write(group, quotaFile, cpuQuota); err != nil {
			s.T.Skip("SKIPPED: cannot set a CPU quota:", err)
		}
		s.Must(write(group, "cgroup.procs", strconv.Itoa(s.PID(node))))
		groups = append(groups, group)
	}
	return func() {
		for _, group := range groups {
			s.Must(write(group, quotaFile, unlimited))
		}
	}
}

// watchUndisturbed fails the test if, until the returned function is called, a readiness probe fails, an election takes
// place or a part is stored twice. It does nothing in a cell with a fault.
func (s *site) watchUndisturbed() (end func()) {
	if !s.cell.fault.onlyLoad() {
		return func() {}
	}
	term := s.term()
	ctx, cancel := context.WithCancel(s.T.Context())
	var probes sync.WaitGroup
	s.T.Cleanup(probes.Wait)
	for node := 1; node <= s.Nodes(); node++ {
		probes.Go(func() {
			for tick.Sleep(ctx, time.Second) == nil {
				if err := s.Admin(node).Ready(ctx); err != nil && ctx.Err() == nil {
					s.T.Errorf("node %d is not ready: %v", node, err)
				}
			}
		})
	}
	return func() {
		cancel()
		if now := s.term(); now != term {
			s.T.Errorf("the registry's term went from %d to %d", term, now)
		}
		for node := 1; node <= s.Nodes(); node++ {
			log, err := os.ReadFile(s.Log(node))
			s.Must(err)
			if n := strings.Count(string(log), "part written again"); n > 0 {
				s.T.Errorf("node %d stored %d parts twice", node, n)
			}
		}
	}
}

func (s *site) term() uint64 {
	status, err := s.Status(victim)
	s.Must(err)
	return status.Term
}
