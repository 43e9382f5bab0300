package membership

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
)

// peersInterval is how often KeepPeers updates the list of peers.
const peersInterval = time.Second

// KeepPeers keeps the addresses and drives of the other members up to date in the file peers.json in the data
// directory, until ctx ends. The node uses the file to find the other members after a restart, and so do the
// commands that an operator runs on this node while it is stopped. If a write fails, KeepPeers logs the error and
// does not write the file again until the list changes.
func (mb *Member) KeepPeers(ctx context.Context, drivesOf DriveLister) error {
	known, err := datadir.LoadPeers(mb.cfg.Dir.cfg.Path)
	if err != nil {
		mb.cfg.Logger.Warn("cannot read the saved peer addresses; rebuilding the list", "err", err)
	}
	saved, savedAt := known, time.Now()
	asked := map[layout.NodeID]int{}
	for {
		mb.traceVote()
		known = mb.updatePeers(known)
		mb.learnDrives(ctx, known, asked, drivesOf)
		if ctx.Err() != nil {
			return nil
		}
		mb.cfg.Dir.knownPeers.Store(new(known))
		now := mb.storedPeers(known)
		if !mb.samePeers(now, saved, time.Since(savedAt) < seenInterval) {
			if err := datadir.SavePeers(mb.cfg.Dir.cfg.Path, now); err != nil {
				mb.cfg.Logger.Warn("cannot save the peer addresses", "err", err)
			}
			mb.cfg.Dir.cfg.Mirror()
			if len(now) == 0 || len(saved) == 0 {
				// The node may have gained its first peer or lost its last one. Rewrite the trace file, a marker
				// outside the data directory (see unmounted.go), because it records whether the node has peers.
				mb.cfg.Dir.LeaveTrace()
			}
			saved, savedAt = now, time.Now()
		}
		mb.rememberAddress()
		if tick.Sleep(ctx, tick.Left(peersInterval)) != nil {
			return nil
		}
	}
}

// loadPeers reads the list of peers that KeepPeers saved during the node's previous run.
func (d *Dir) loadPeers() {
	peers, err := datadir.LoadPeers(d.cfg.Path)
	if err != nil {
		d.log.Warn("cannot read the saved peer addresses", "err", err)
	}
	d.knownPeers.Store(&peers)
}

// KnownAddrs returns the last known gossip addresses of the other members.
func (d *Dir) KnownAddrs() (addrs []string) {
	if known := d.knownPeers.Load(); known != nil {
		for _, p := range *known {
			if p.Gossip != "" {
				addrs = append(addrs, p.Gossip)
			}
		}
	}
	return addrs
}

// KnownPeers returns the other members as they were last seen, including members that are offline. The caller must
// not modify the result.
func (d *Dir) KnownPeers() []datadir.Peer {
	if known := d.knownPeers.Load(); known != nil {
		return *known
	}
	return nil
}

// rememberAddress saves this node's gossip address in node.json, the node's identity file. The next start uses
// that address if DNS is down.
func (mb *Member) rememberAddress() {
	own := mb.cfg.Calls.Gossip.Addr(mb.cfg.Dir.self)
	if own == "" || own == mb.cfg.Dir.Identity().Gossip {
		return
	}
	if err := mb.cfg.Dir.Update(func(id *datadir.Identity) { id.Gossip = own }); err != nil {
		mb.cfg.Logger.Warn("cannot save this node's address", "err", err)
	}
}

// updatePeers returns the new list of peers, sorted by ID. The argument `known` is the previous list. The new list
// contains the members that gossip shows as alive, with their current addresses. It also keeps the offline peers
// from the previous list, unless the registry no longer lists them.
func (mb *Member) updatePeers(known []datadir.Peer) (peers []datadir.Peer) {
	topology, _ := mb.registry.LocalTopology()
	now, drives := time.Now().UTC().Truncate(time.Second), map[layout.NodeID]*[]datadir.PeerDrive{}
	for _, p := range known {
		drives[p.Node] = p.Drives
		gone := len(topology.Members) > 0 && !slices.ContainsFunc(topology.Members, func(m metadata.Member) bool { return m.ID == p.Node })
		if _, seen := mb.cfg.Calls.Gossip.Member(p.Node); !seen && !gone {
			peers = append(peers, p)
		}
	}
	for _, m := range mb.cfg.Calls.Gossip.Members() {
		if m.ID != mb.cfg.Dir.self && m.Formed && m.Cluster == mb.cfg.Dir.Cluster() {
			peers = append(peers, datadir.Peer{
				Node: m.ID, Name: m.Name, Addr: m.PeerAddr(), TLS: m.TLS, Gossip: mb.cfg.Calls.Gossip.Addr(m.ID), Seen: now, Drives: drives[m.ID],
			})
		}
	}
	slices.SortFunc(peers, func(a, b datadir.Peer) int { return CompareNodes(a.Node, b.Node) })
	return slices.CompactFunc(peers, func(a, b datadir.Peer) bool { return a.Node == b.Node })
}

// PeerAddr returns the last known peer address of a node, and reports whether there is one. It returns the address
// even if gossip considers the node dead, because gossip can be wrong.
func PeerAddr(gossip *cluster.Cluster, id layout.NodeID) (string, bool) {
	m, ok := gossip.LastSeen(id)
	return m.PeerAddr(), ok
}
