package node

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// Every node remembers the address, drives and last-seen time of the others in peers.json, so
// that an operator can locate a node that is down.

const (
	// seenInterval is how often the last-seen times of running nodes are saved. The time of a
	// node that goes down is saved at once.
	seenInterval = 5 * time.Minute
	// drivesAsked is how many nodes are asked for their drives in one peersInterval.
	drivesAsked = 16
	// witnesses is how many other nodes are asked where they last saw the offline nodes.
	witnesses = 3
)

// learnDrives fills in the drives of running peers. It asks a peer once after either node has
// started, and again when its number of drives changes; asked has that number for each peer.
func (n *Node) learnDrives(ctx context.Context, peers []datadir.Peer, asked map[layout.NodeID]int) {
	var due []*datadir.Peer
	var announced []int
	for i, p := range peers {
		if m, alive := n.gossip.Member(p.Node); !alive || m.StoreCount() == 0 {
			delete(asked, p.Node)
		} else if asked[p.Node] != m.StoreCount() && len(due) < drivesAsked {
			due, announced = append(due, &peers[i]), append(announced, m.StoreCount())
		}
	}
	for i, s := range fanout.Map(due, func(p *datadir.Peer) *nodeStatus { return n.tryStatus(ctx, p.Node) }) {
		if s == nil || len(s.Stores) == 0 {
			continue
		}
		var drives []datadir.PeerDrive
		for _, store := range s.Stores {
			if !store.ID.IsZero() {
				drives = append(drives, datadir.PeerDrive{ID: store.ID, Dir: store.Dir})
			}
		}
		due[i].Drives, asked[due[i].Node] = &drives, announced[i]
	}
}

// storedPeers returns peers without the fields that the cluster version does not allow on disk.
func (n *Node) storedPeers(peers []datadir.Peer) []datadir.Peer {
	if n.registry.Version() >= metadata.Version7 {
		return peers
	}
	peers = slices.Clone(peers)
	for i := range peers {
		peers[i].Seen, peers[i].Drives = time.Time{}, nil
	}
	return peers
}

// samePeers reports whether peers need not be saved again. If they were saved recently, a later
// last-seen time of a running node is no reason to.
func (n *Node) samePeers(now, saved []datadir.Peer, recently bool) bool {
	return slices.EqualFunc(now, saved, func(a, b datadir.Peer) bool {
		if _, alive := n.gossip.Member(a.Node); alive && recently && !b.Seen.IsZero() {
			a.Seen = b.Seen
		}
		return reflect.DeepEqual(a, b)
	})
}

// handleOffline returns the known peers that are down.
func (n *Node) handleOffline(context.Context, layout.NodeID, struct{}) (offline []datadir.Peer, _ error) {
	if known := n.knownPeers.Load(); known != nil {
		for _, p := range *known {
			if _, alive := n.gossip.Member(p.Node); !alive {
				offline = append(offline, p)
			}
		}
	}
	return offline, nil
}

// lastSeen returns the latest record of each offline node. While a member of the registry is
// down it also asks a few other nodes, because this one may have been offline or not yet joined.
func (n *Node) lastSeen(ctx context.Context) map[layout.NodeID]datadir.Peer {
	ask, anyDown := []admin.NodeRef{{ID: n.id}}, false
	for _, node := range n.everybody() {
		if _, alive := n.gossip.Member(node.ID); !alive {
			anyDown = true
		} else if node.ID != n.id && len(ask) <= witnesses {
			ask = append(ask, node)
		}
	}
	if !anyDown {
		ask = ask[:1]
	}
	answers, _ := question[struct{}, []datadir.Peer]{serviceOffline, n.handleOffline, statusTimeout}.askAll(ctx, n, ask, struct{}{})
	latest := map[layout.NodeID]datadir.Peer{}
	for _, p := range slices.Concat(answers...) {
		if other, found := latest[p.Node]; !found || p.Seen.After(other.Seen) {
			if p.Drives == nil {
				p.Drives = other.Drives
			}
			latest[p.Node] = p
		}
	}
	return latest
}

// locate adds to a node that is down where it was last seen.
func locate(node *admin.Node, last datadir.Peer) {
	if node.Alive {
		return
	}
	node.LastAddress, node.LastSeen = last.Addr, last.Seen
	if last.Drives == nil {
		return
	}
	for _, d := range *last.Drives {
		if i := slices.IndexFunc(node.Stores, func(s admin.Store) bool { return s.ID == d.ID }); i >= 0 {
			node.Stores[i].Dir = d.Dir
		}
	}
}
