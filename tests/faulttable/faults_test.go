package faulttable

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/faults/drive"
	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

// target is the part of the victim that fails.
type target int

const (
	wholeNode     target = iota
	dataDrive            // its last drive, which holds the registry only if there is no other
	registryDrive        // its first drive
)

// fault lasts until its cell ends.
type fault struct {
	name      string
	target    target
	needsDisk bool
	inject    func(*site) confirmation // nil if nothing fails
	under     *saturation              // nil for a light load
	start     *slowStart               // nil unless the fault is a start
}

func (f fault) onlyLoad() bool { return f.under != nil && f.inject == nil }

// hasBaseline reports whether the median part is measured with the fault in effect and under the usual load.
func (f fault) hasBaseline() bool { return f.under == nil && f.start == nil }

// confirmation runs after the load. It returns an error unless the fault has taken effect.
type confirmation func() error

const (
	slowOperation  = 200 * time.Millisecond
	standardFrame  = 1500
	confirmTimeout = 30 * time.Second
)

var (
	plannedStop = fault{name: "stop", inject: stopNode}
	pulledDrive = fault{name: "pulled-drive", target: dataDrive, needsDisk: true, inject: pullDrive}

	allFaults = []fault{
		plannedStop,
		{name: "kill", inject: signalNode(syscall.SIGKILL)},
		{name: "freeze", inject: signalNode(syscall.SIGSTOP)},
		{name: "partition", inject: dropPacketsAbove(0)},
		{name: "large-packets", inject: dropPacketsAbove(standardFrame)},
		pulledDrive,
		{name: "hung-drive", target: dataDrive, needsDisk: true, inject: delayDrive(time.Hour)},
		{name: "slow-drive", target: dataDrive, needsDisk: true, inject: delayDrive(slowOperation)},
		{name: "full-drive", target: dataDrive, inject: fillDrive},
		{name: "slow-registry", target: registryDrive, needsDisk: true, inject: delayDrive(slowOperation)},
		startFault(20*time.Second, nginx),
		startFault(20*time.Second, caddy),
		startFault(2*time.Minute, nginx),
		startFault(2*time.Minute, caddy),
		{name: "busy-drives", under: busyDrives},
		{name: "busy-links", under: busyLinks},
		{name: "cpu-quota", under: busyCPUs},
		{name: "busy-drives-kill", under: busyDrives, inject: signalNode(syscall.SIGKILL)},
		{name: "busy-drives-hung", under: busyDrives, target: dataDrive, needsDisk: true, inject: delayDrive(time.Hour)},
	}
)

// stopNode follows the manual: ok-to-stop, then SIGTERM. The node must exit with status 0.
func stopNode(s *site) confirmation {
	s.Await("the node is safe to stop", func() error {
		verdict, err := s.Admin(victim).JudgeStop(s.T.Context(), []layout.NodeID{s.victimID})
		if len(verdict.Problems) > 0 {
			return fmt.Errorf("problems: %q", verdict.Problems)
		}
		return err
	})
	s.Must(s.Signal(victim, syscall.SIGTERM))
	return func() error { return s.Wait(victim) }
}

func signalNode(signal syscall.Signal) func(*site) confirmation {
	return func(s *site) confirmation {
		s.Must(s.Signal(victim, signal))
		return s.reportsVictim(func(n admin.Node) bool { return !n.Alive })
	}
}

// dropPacketsAbove drops the packets of more than size bytes between the victim and its peers, in both directions.
func dropPacketsAbove(size int) func(*site) confirmation {
	return func(s *site) confirmation {
		var rules []*lan.Fault
		for _, peer := range s.clientNodes() {
			in, errIn := s.network.DropLarger(peer, victim, size)
			out, errOut := s.network.DropLarger(victim, peer, size)
			s.Must(errors.Join(errIn, errOut))
			rules = append(rules, in, out)
		}
		return func() error {
			for _, rule := range rules {
				if packets, err := rule.Dropped(); err != nil || packets > 0 {
					return err
				}
			}
			return errors.New("no packet was dropped")
		}
	}
}

func pullDrive(s *site) confirmation {
	s.Must(s.disk.Send("pull"))
	offline := s.reportsDrive(func(d admin.Store) bool { return d.State != admin.StoreUp })
	return func() error { return errors.Join(s.disk.Printed("pulled"), offline()) }
}

func delayDrive(delay time.Duration) func(*site) confirmation {
	return func(s *site) confirmation {
		s.Must(s.disk.Send(delay.String()))
		return func() error { return s.disk.Printed("delayed") }
	}
}

func fillDrive(s *site) confirmation {
	s.Must(drive.Fill(s.driveDir, 100))
	// A node without space for its registry may go offline.
	return s.reportsDrive(func(d admin.Store) bool { return d.Full || d.State != admin.StoreUp })
}

// reportsDrive confirms that the cluster lists a drive of the victim as faulty.
func (s *site) reportsDrive(faulty func(admin.Store) bool) confirmation {
	return s.reportsVictim(func(n admin.Node) bool { return slices.ContainsFunc(n.Stores, faulty) })
}

// reportsVictim confirms that the cluster lists the victim as faulty.
func (s *site) reportsVictim(faulty func(admin.Node) bool) confirmation {
	check := func() error {
		list, err := s.Admin(s.clientNodes()[0]).Nodes(s.T.Context())
		if err == nil && !slices.ContainsFunc(list.Nodes, func(n admin.Node) bool { return n.ID == s.victimID && faulty(n) }) {
			return fmt.Errorf("the node list does not show it: %+v", list.Nodes)
		}
		return err
	}
	return func() error { return testwait.Poll(confirmTimeout, check) }
}
