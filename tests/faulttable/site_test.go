package faulttable

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

const (
	// victim is the node that gets the fault. Its drive must be prepared before the cluster has a leader, so it is
	// given its role afterwards.
	victim     = 1
	driveBytes = 512 << 20
	jumboFrame = 9000
)

// site is the cluster of one cell. Each node has its own network namespace, and each drive its own file system.
type site struct {
	*testprocess.Cluster
	cell     cell
	network  *lan.Network
	victimID layout.NodeID
	driveDir string              // of the faulty drive, if there is one
	disk     *testprocess.Disk   // nil unless the fault needs a block device
	disks    []*testprocess.Disk // all block devices
	proxies  map[string]string   // the URL for each API, if the clients use proxies
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// starting lets one cluster start at a time, which spreads the cells' CPU peaks.
var starting sync.Mutex

func startSite(t *testing.T, c cell, partd string) *site {
	if testtier.Full() { // the gate has few cells and little time
		starting.Lock()
		defer starting.Unlock()
	}
	network, err := lan.New(c.shape.nodes)
	must(t, err)
	t.Cleanup(network.Close)
	if c.fault.under == busyLinks {
		// Use the defaults of Linux. With jumbo frames, the link's queue would hold less than one packet per client, and TCP
		// itself would starve some clients for minutes.
		must(t, network.SetCongestionControl("cubic"))
	} else {
		must(t, network.SetMTU(jumboFrame))
	}
	dir, err := filepath.Abs(c.dir())
	must(t, err)
	cfg := testprocess.Config{Partd: partd, Dir: dir, Nodes: c.shape.nodes, Drives: c.shape.drives, Network: network}

	s := &site{cell: c, network: network}
	s.mountDrives(t, cfg)
	s.Cluster = testprocess.StartWithDefaultProbe(t, cfg)
	t.Cleanup(s.killNodes)
	s.victimID = s.AwaitStatus(victim, "the voters are chosen", func(status admin.Status) bool {
		return len(status.Voters)%2 == 1 && len(status.Voters) >= c.shape.nodes-1
	}).Node.ID
	return s
}

func (s *site) mountDrives(t *testing.T, cfg testprocess.Config) {
	switch s.cell.fault.target {
	case dataDrive:
		s.driveDir = cfg.DriveDirs(victim)[cfg.Drives-1]
	case registryDrive:
		s.driveDir = cfg.DataDir(victim)
	}
	for node := 1; node <= cfg.Nodes; node++ {
		for _, dir := range cfg.DriveDirs(node) {
			switch f := s.cell.fault; {
			case dir == s.driveDir && f.needsDisk:
				s.disk = testprocess.MountDisk(t, dir)
				s.disks = append(s.disks, s.disk)
			case f.under != nil && f.under.needsDisks:
				s.disks = append(s.disks, testprocess.MountDisk(t, dir))
			default:
				mountMemory(t, dir)
			}
		}
	}
}

func mountMemory(t *testing.T, dir string) {
	unmount, err := lan.Mount(dir, driveBytes)
	must(t, err)
	t.Cleanup(func() { must(t, unmount()) })
}

func (s *site) killNodes() {
	for node := s.Nodes(); node >= 1; node-- {
		if node == victim && s.disk != nil {
			s.disk.Release() // a process cannot exit while it waits for a hung drive
		}
		if s.Running(node) {
			s.Must(s.Kill(node))
		}
	}
}

// clientNodes returns the nodes that clients use: all but the victim, unless it is alone or nothing fails.
func (s *site) clientNodes() (nodes []int) {
	for node := 1; node <= s.Nodes(); node++ {
		if node != victim || s.Nodes() == 1 || s.cell.fault.onlyLoad() {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (s *site) isVictim(n admin.NodeRef) bool { return n.ID == s.victimID }

// assignRole makes the victim a voter with the cell's role.
func (s *site) assignRole() {
	ctx, client := s.T.Context(), s.Admin(victim)
	s.Await("the faulty node is a "+string(s.cell.role), func() error {
		status, err := s.Status(victim)
		switch {
		case err != nil, status.Leader == nil, len(status.Voters)%2 == 0:
		case !slices.ContainsFunc(status.Voters, s.isVictim):
			err = s.promoteVictim()
		case s.isVictim(*status.Leader) == (s.cell.role == leader):
			return nil
		case s.cell.role == leader:
			_, err = client.TransferLeadership(ctx, s.victimID)
		default:
			_, err = client.TransferLeadership(ctx, layout.NodeID{})
		}
		return errors.Join(err, fmt.Errorf("the leader is %v, and the voters are %v", status.Leader, status.Voters))
	})
}

func (s *site) promoteVictim() error {
	ctx, client := s.T.Context(), s.Admin(victim)
	members, err := client.Members(ctx)
	if err != nil {
		return err
	}
	return client.ChangeMembers(ctx, metadata.MembersChange{Verb: metadata.MembersPromote, Node: s.victimID, Version: members.Version})
}

func (s *site) awaitClean() {
	s.Await("the cluster is clean", func() error {
		waits, err := health.UntilClean(s.T.Context(), s.Admin(victim))
		if len(waits) > 0 {
			return fmt.Errorf("waiting for %q", waits)
		}
		return err
	})
}
