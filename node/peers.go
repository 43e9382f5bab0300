package node

import (
	"context"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// peersInterval is how often the node looks where the others are.
const peersInterval = time.Second

// keepPeers writes down where the other members of the cluster are, for
// operators who need them while this node does not run. A failure is no reason
// to stop: it is tried again with the next change.
func (n *Node) keepPeers(ctx context.Context) error {
	known, err := datadir.LoadPeers(n.cfg.DataDir)
	if err != nil {
		n.log.Warn("cannot read the saved peer addresses; rebuilding the list", "err", err)
	}
	saved, savedAt := known, time.Now()
	asked := map[layout.NodeID]int{}
	for {
		known = n.lookAtPeers(known)
		n.learnDrives(ctx, known, asked)
		if ctx.Err() != nil {
			return nil
		}
		n.knownPeers.Store(new(known))
		now := n.storedPeers(known)
		if !n.samePeers(now, saved, time.Since(savedAt) < seenInterval) {
			if err := datadir.SavePeers(n.cfg.DataDir, now); err != nil {
				n.log.Warn("cannot save the peer addresses", "err", err)
			}
			n.mirrorFiles()
			if len(now) == 0 || len(saved) == 0 {
				n.leaveTrace() // it says whether the node is alone
			}
			saved, savedAt = now, time.Now()
		}
		n.rememberAddress()
		if tick.Sleep(ctx, tick.Left(peersInterval)) != nil {
			return nil
		}
	}
}

// loadPeers reads where the other members were when the node last ran.
func (n *Node) loadPeers() {
	peers, err := datadir.LoadPeers(n.cfg.DataDir)
	if err != nil {
		n.log.Warn("cannot read the saved peer addresses", "err", err)
	}
	n.knownPeers.Store(&peers)
}

// knownAddrs are the gossip addresses at which the other members were seen last.
func (n *Node) knownAddrs() (addrs []string) {
	if known := n.knownPeers.Load(); known != nil {
		for _, p := range *known {
			if p.Gossip != "" {
				addrs = append(addrs, p.Gossip)
			}
		}
	}
	return addrs
}

// rememberAddress writes down where others reach this node, for its next start.
func (n *Node) rememberAddress() {
	own := n.gossip.Addr(n.id)
	if own == "" || own == n.formation.identity().Gossip {
		return
	}
	if err := n.formation.update(func(id *datadir.Identity) { id.Gossip = own }); err != nil {
		n.log.Warn("cannot save this node's address", "err", err)
	}
}

// lookAtPeers returns the known peers that are still in the registry, with the
// addresses of those that gossip sees.
func (n *Node) lookAtPeers(known []datadir.Peer) (peers []datadir.Peer) {
	topology, _ := n.registry.LocalTopology()
	now, drives := time.Now().UTC().Truncate(time.Second), map[layout.NodeID]*[]datadir.PeerDrive{}
	for _, p := range known {
		drives[p.Node] = p.Drives
		gone := len(topology.Members) > 0 && !slices.ContainsFunc(topology.Members, func(m metadata.Member) bool { return m.ID == p.Node })
		if _, seen := n.gossip.Member(p.Node); !seen && !gone {
			peers = append(peers, p)
		}
	}
	for _, m := range n.gossip.Members() {
		if m.ID != n.id && m.Formed && m.Cluster == n.formation.cluster() {
			peers = append(peers, datadir.Peer{
				Node: m.ID, Name: m.Name, Addr: m.PeerAddr(), TLS: m.TLS, Gossip: n.gossip.Addr(m.ID), Seen: now, Drives: drives[m.ID],
			})
		}
	}
	slices.SortFunc(peers, func(a, b datadir.Peer) int { return compareNodes(a.Node, b.Node) })
	return slices.CompactFunc(peers, func(a, b datadir.Peer) bool { return a.Node == b.Node })
}

// ownNames are the hosts that the nodes of the cluster answer to, as far as this
// one knows, some with a port. Those that are down count too.
func (n *Node) ownNames() []string {
	c := n.cfg
	names := append([]string{c.Name, c.Advertise, c.ClientListen, c.PeerListen, c.GossipListen, c.AdminListen}, c.Seeds...)
	for _, address := range []string{c.ConsoleURL, c.S3URL} {
		if u, err := url.Parse(address); err == nil {
			names = append(names, u.Host)
		}
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host)
	}
	if known := n.knownPeers.Load(); known != nil {
		for _, p := range *known {
			names = append(names, p.Name, p.Addr)
		}
	}
	return names
}
