package status

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clock"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
	"github.com/partstore/partstore/node/storage/drives"
)

// Nodes describes every node in the registry, sorted by name, for the admin API. It asks each online node for its
// Report, the node's description of its own state. In the names in this file, a store is a drive.
func (cl *Cluster) Nodes(ctx context.Context) []admin.Node {
	topology, _ := cl.open.Registry.LocalTopology()
	return cl.nodesIn(ctx, topology)
}

// nodesIn is like Nodes, but describes the nodes of the given topology.
func (cl *Cluster) nodesIn(ctx context.Context, topology metadata.Topology) []admin.Node {
	reg := cl.open.Registry.Status()
	slots, now := plan.CountSlots(topology), cl.open.Clock.Now()
	var seen map[layout.NodeID]datadir.Peer
	var asked sync.WaitGroup
	asked.Go(func() { seen = cl.LastSeen(ctx) })
	nodes := fanout.Map(topology.Members, func(m metadata.Member) admin.Node {
		member, alive := cl.cfg.Calls.Gossip.Member(m.ID)
		node := admin.Node{ID: m.ID, Name: m.Name, Zone: m.Zone, Alive: alive, Role: role(reg, m.ID), Stores: []admin.Store{}}
		if m.InMaintenance(now) {
			node.MaintenanceSince, node.MaintenanceUntil = m.MaintenanceSince, m.MaintenanceUntil
		}
		for _, s := range topology.Stores {
			if s.Node == m.ID {
				drive := plan.DescribeDrive(topology, s, slots[s.ID], driveState(alive, member, s.ID))
				// The view learns from a refused write, before gossip does.
				drive.Full = alive && (member.DriveStatus(s.ID) == gossip.DriveFull || cl.open.View.Last().Drives[s.ID].Full)
				node.Stores = append(node.Stores, drive)
			}
		}
		if alive {
			node.Addresses = admin.Addresses{Client: member.ClientAddr(), Peer: member.PeerAddr(), Admin: member.AdminAddr()}
			cl.askStatus(ctx, &node)
		} else if !node.Retired() {
			node.Contact = cl.contactOrNamesake(ctx, m)
		}
		cl.addHardware(&node)
		return node
	})
	asked.Wait()
	for i := range nodes {
		Locate(&nodes[i], seen[nodes[i].ID])
	}
	markNamesakes(nodes, cl.open.View.Successors(topology))
	slices.SortFunc(nodes, func(a, b admin.Node) int { return cmp.Compare(a.Name, b.Name) })
	return nodes
}

// markNamesakes sets NameShared and Successor. A node that responds is no former identity, whatever gossip says.
func markNamesakes(nodes []admin.Node, successors map[layout.NodeID]layout.NodeID) {
	named := map[string]int{}
	for _, n := range nodes {
		named[n.Name]++
	}
	for i, n := range nodes {
		nodes[i].NameShared = named[n.Name] > 1
		if !n.Alive && n.Contact != admin.ContactRunning {
			nodes[i].Successor = successors[n.ID]
		}
	}
}

// driveState returns the state of the drive id according to gossip. m is the gossip entry of the drive's node.
// m.StoreState returns 0 if the node does not announce the drive.
func driveState(alive bool, m gossip.Member, id layout.DriveID) admin.StoreState {
	switch state := m.DriveStatus(id); {
	case !alive || state == 0:
		return admin.StoreDown
	case state == gossip.DriveFenced:
		return admin.StoreFenced
	default:
		return admin.StoreUp
	}
}

func role(s metadata.Status, id layout.NodeID) admin.Role {
	i := slices.IndexFunc(s.Servers, func(server metadata.Server) bool { return server.Node == id })
	switch {
	case i < 0:
		return admin.RoleUnknown
	case s.Leader == id:
		return admin.RoleLeader
	case s.Servers[i].Voter:
		return admin.RoleVoter
	default:
		return admin.RoleNonvoter
	}
}

// askStatus asks a node for its Report, and copies the contents into node. If the node does not respond, the
// fields that come from the Report stay empty, and those of its drives that gossip reports as online are marked as
// Unchecked. Unchecked means that nothing confirms that the drive has all its chunks.
func (cl *Cluster) askStatus(ctx context.Context, node *admin.Node) {
	s := cl.Try(ctx, node.ID)
	for i := range node.Stores { // gossip may still report the drives of a hung or restarting node as up
		node.Stores[i].Unchecked = node.Stores[i].State != admin.StoreDown && (s == nil || len(s.Drives) == 0)
	}
	if s == nil {
		return
	}
	node.AppliedIndex, node.Version, node.Damage, node.Fault, node.Room = &s.AppliedIndex, s.Version, s.Damage, s.Fault, s.Room
	if ahead := cl.open.Clock.Ahead(s.Clock); !s.Clock.IsZero() && ahead.Abs() > clock.Tolerance {
		node.ClockAheadSeconds = ahead.Seconds()
	}
	for _, id := range s.SlowPeers {
		node.SlowPeers = append(node.SlowPeers, cl.open.View.Ref(id))
	}
	slices.SortFunc(node.SlowPeers, func(a, b admin.NodeRef) int { return cmp.Compare(a.Name, b.Name) })
	cl.hardware.Store(node.ID, s.Hardware)
	cl.activities.Store(node.ID, s.Activity)
	cl.profiles.Store(node.ID, s.Settings) // a node that is starting reports none, and serves no clients
	node.Outdated, node.Queue = s.Outdated, s.Queue
	if s.Knows != 0 && s.Knows < membership.OldestPeer {
		node.Outdated = "release " + s.Version + " cannot run beside this one"
	}
	node.RegistryStalled = s.RegistryStalled
	node.DataDir = s.DataDir
	node.OverdueTasks = s.OverdueTasks
	node.DeletionBlocked = s.DeletionBlocked
	node.UntrustedProxies = s.UntrustedProxies
	node.RestoreHold, node.GCPausedUntil, node.MissingKeys = s.RestoreHold, s.GCPausedUntil, s.MissingKeys
	node.OldKeys, node.HoldsUpgrade = s.OldKeys, s.Holds
	node.Mirror, node.MirrorFault, node.MirrorIOError = s.Mirror, s.MirrorFault, s.MirrorIOError
	node.OtherHistory = s.OtherHistory
	node.Provisioning, node.KMSProblems = s.Provisioning, s.KMSProblems
	node.VaultWarning = s.VaultWarning
	node.AdminTokenFault = s.AdminTokenFault
	node.RebuildWait = s.RebuildWait
	node.Certificate, node.Backup = s.Certificate, s.Backup
	node.Heal, node.Scrub, node.Lifecycle = &s.Heal, &s.Scrub, &s.Lifecycle
	node.StallSeconds, node.Alone, node.CutOff = s.StallSeconds, s.Alone, s.CutOff
	node.Freed = &admin.Amount{Chunks: int(s.FreedChunks), Bytes: s.FreedBytes}
	node.Addresses.Gossip = calls.WithPort(node.Addresses.Peer, s.GossipPort)
	node.Addresses.S3 = reachableAt(s.S3Listen, node.Addresses.Peer)
	for i := range node.Stores { // a node that has not opened a drive does not report it, so its free space is unknown
		node.Stores[i].FreeBytes, node.Stores[i].Freed, node.Stores[i].Scrub = -1, node.Freed, node.Scrub
	}
	for _, reported := range s.Drives {
		i := slices.IndexFunc(node.Stores, func(s admin.Store) bool { return s.ID == reported.ID })
		if i < 0 {
			// The registry does not list this drive. If the node reports a fault for it, it is a directory that
			// the node cannot use. Otherwise it is a new drive that is still being registered.
			if reported.Fault != "" {
				node.Refused = append(node.Refused, admin.RefusedDir{Dir: reported.Dir, Fault: reported.Fault})
			}
			continue
		}
		x := &node.Stores[i]
		x.Dir, x.FreeBytes, x.Fault, x.Freed, x.Scrub = reported.Dir, reported.FreeBytes, reported.Fault, &reported.Freed, &reported.Scrub
		x.Chunks, x.MissingSeconds = reported.Chunks, reported.MissingSeconds
		x.DirEmpty, x.SecretsLeft = reported.DirEmpty, reported.SecretsLeft
		x.FaultKind, x.Sandbox = reported.FaultKind, reported.Sandbox
		x.Hung, x.SlowLatencySeconds = reported.Hung, reported.SlowLatencySeconds
		x.Unfence = reported.Unfence
		x.DamagedChunks, x.Lost = reported.DamagedChunks, reported.Lost
		x.Unread = reported.Unread
		x.UncompactedBytes = reported.UncompactedBytes
		// A missing drive may have been unmounted. The reported FreeBytes then describes the file system that
		// contains the mount point, so limit it to the drive's known capacity.
		if reported.MissingSeconds > 0 {
			x.FreeBytes = min(x.FreeBytes, x.CapacityBytes)
		} else {
			x.CapacityBytes = max(cmp.Or(reported.CapacityBytes, x.CapacityBytes), x.FreeBytes)
		}
		// If the node reports a drive as missing, but gossip does not show it as down yet, the drive counts as
		// unchecked.
		x.Unchecked, x.MissingChunks = x.State != admin.StoreDown && (reported.Unchecked || reported.MissingSeconds > 0), reported.MissingChunks
	}
}

// reachableAt returns the address at which another node's listener can be reached. If the listener is bound to all
// interfaces, the result has the host of peerAddr and the port of the listener.
func reachableAt(listener, peerAddr string) string {
	if at, err := netip.ParseAddrPort(listener); err == nil && at.Addr().IsUnspecified() {
		return calls.WithPort(peerAddr, int(at.Port()))
	}
	return listener
}

// addHardware fills in which host the node runs on, and which file systems and disks hold its data directory and
// drives. It uses the node's most recent Report, so that information stays available while the node is offline.
func (cl *Cluster) addHardware(node *admin.Node) {
	reported, _ := cl.hardware.Load(node.ID)
	h, _ := reported.(drives.Hardware)
	node.Host, node.DataVolume = h.Host, h.Data
	for _, d := range h.Drives {
		if i := slices.IndexFunc(node.Stores, func(s admin.Store) bool { return s.ID == d.ID }); i >= 0 {
			node.Stores[i].Volume = d.DriveVolume
		}
	}
	for _, d := range h.Known {
		if i := slices.IndexFunc(node.Stores, func(s admin.Store) bool { return s.ID == d.ID }); i >= 0 {
			s := &node.Stores[i]
			s.Dir = cmp.Or(s.Dir, d.Dir)
			s.Model, s.Serial = d.Model, d.Serial
			s.Replaces = d.Replaces
			s.Setting = d.Setting
			s.Closing = d.Closing
		}
	}
}

// MembersAndNodes returns the members of the registry's Raft group. It calls Nodes to get each member's liveness
// and applied index, and returns the result of that call too.
func (cl *Cluster) MembersAndNodes(ctx context.Context) (admin.MemberList, []admin.Node, error) {
	m, err := cl.open.Member.List(ctx)
	if err != nil {
		return admin.MemberList{}, nil, err
	}
	nodes := cl.Nodes(ctx)
	list := admin.MemberList{Version: m.Version, Settled: m.Settled, Removed: []admin.NodeRef{}}
	for _, node := range m.Removed {
		list.Removed = append(list.Removed, cl.open.View.Ref(node))
	}
	leader := cl.open.Registry.Status().Leader
	for _, member := range m.Members {
		entry := admin.Member{NodeRef: cl.open.View.Ref(member.Node), Role: admin.RoleNonvoter, Wish: member.DesiredRole.String()}
		switch {
		case member.Node == leader:
			entry.Role = admin.RoleLeader
		case member.Voter:
			entry.Role = admin.RoleVoter
		}
		if i := slices.IndexFunc(nodes, func(n admin.Node) bool { return n.ID == member.Node }); i >= 0 {
			entry.Alive, entry.AppliedIndex = nodes[i].Alive, nodes[i].AppliedIndex
			entry.Successor = nodes[i].Successor
		}
		list.Members = append(list.Members, entry)
	}
	return list, nodes, nil
}
