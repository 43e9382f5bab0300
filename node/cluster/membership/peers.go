package membership

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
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

// rememberAddress saves this node's gossip address in node.json, the node's identity file. The next start prefers
// that address, so it is saved only once another node has reached it. A node without peers uses it only if DNS is down.
func (mb *Member) rememberAddress() {
	own := mb.cfg.Calls.Gossip.Addr(mb.cfg.Dir.self)
	if own == "" || own == mb.cfg.Dir.Identity().Gossip {
		return
	}
	if !mb.cfg.Calls.Gossip.Confirmed(mb.cfg.Dir.self, own) && !mb.IsAlone() {
		return
	}
	if err := mb.cfg.Dir.Update(func(id *datadir.Identity) { id.Gossip = own }); err != nil {
		mb.cfg.Logger.Warn("cannot save this node's address", "err", err)
	}
}

// FormerAddress returns the node's saved gossip address if the node now announces another one, and otherwise "".
func (a *Agent) FormerAddress() string {
	saved := a.cfg.Dir.Identity().Gossip
	if own := a.cfg.Calls.Gossip.Addr(a.cfg.Dir.self); own == "" || own == saved {
		return ""
	}
	return saved
}

// updatePeers returns the new list of peers, sorted by ID. The argument `known` is the previous list. The new list
// contains the members that gossip shows as alive, with their current addresses. It also keeps the offline peers
// from the previous list, unless the registry no longer lists them.
func (mb *Member) updatePeers(known []datadir.Peer) (peers []datadir.Peer) {
	topology, _ := mb.registry.LocalTopology()
	now, before := time.Now().UTC().Truncate(time.Second), map[layout.NodeID]datadir.Peer{}
	alive := mb.cfg.Calls.Gossip.Members() // read once, or a peer that goes offline meanwhile would be dropped
	for _, p := range known {
		before[p.Node] = p
		gone := len(topology.Members) > 0 && !slices.ContainsFunc(topology.Members, func(m metadata.Member) bool { return m.ID == p.Node })
		if seen := slices.ContainsFunc(alive, func(m gossip.Member) bool { return m.ID == p.Node }); !seen && !gone {
			peers = append(peers, p)
		}
	}
	for _, m := range alive {
		if m.ID != mb.cfg.Dir.self && m.Formed && m.Cluster == mb.cfg.Dir.Cluster() {
			peers = append(peers, mb.livePeer(m, before[m.ID], now))
		}
	}
	slices.SortFunc(peers, func(a, b datadir.Peer) int { return CompareNodes(a.Node, b.Node) })
	return slices.CompactFunc(peers, func(a, b datadir.Peer) bool { return a.Node == b.Node })
}

// livePeer returns the entry for m, which replaces `before`. A new address replaces the stored one only once this node
// has reached it, because m may be announcing a wrong one while its network is down.
func (mb *Member) livePeer(m gossip.Member, before datadir.Peer, now time.Time) datadir.Peer {
	gossip := mb.cfg.Calls.Gossip
	p := datadir.Peer{Node: m.ID, Name: m.Name, Addr: m.PeerAddr(), TLS: m.TLS, Gossip: gossip.Addr(m.ID), Seen: now, Drives: before.Drives}
	if before.Gossip != "" && p.Gossip != before.Gossip && !gossip.Confirmed(m.ID, p.Gossip) {
		p.Addr, p.Gossip = before.Addr, before.Gossip
	}
	return p
}

// PeerAddr returns the last known peer address of a node, and reports whether there is one. It returns the address
// even if gossip considers the node dead, because gossip can be wrong.
func PeerAddr(gossip *gossip.Cluster, id layout.NodeID) (string, bool) {
	m, ok := gossip.LastSeen(id)
	return m.PeerAddr(), ok
}
