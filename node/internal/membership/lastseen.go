package membership

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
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
)

// DriveLister asks a node for its drives. It returns nil if the node does not respond or has not opened them.
type DriveLister func(context.Context, layout.NodeID) *[]datadir.PeerDrive

// learnDrives fills in the drives of running peers. It asks a peer once after either node has
// started, and again when its number of drives changes; asked has that number for each peer.
func (mb *Member) learnDrives(ctx context.Context, peers []datadir.Peer, asked map[layout.NodeID]int, drivesOf DriveLister) {
	var due []*datadir.Peer
	var announced []int
	for i, p := range peers {
		if m, alive := mb.cfg.Calls.Gossip.Member(p.Node); !alive || m.StoreCount() == 0 {
			delete(asked, p.Node)
		} else if asked[p.Node] != m.StoreCount() && len(due) < drivesAsked {
			due, announced = append(due, &peers[i]), append(announced, m.StoreCount())
		}
	}
	for i, drives := range fanout.Map(due, func(p *datadir.Peer) *[]datadir.PeerDrive { return drivesOf(ctx, p.Node) }) {
		if drives != nil {
			due[i].Drives, asked[due[i].Node] = drives, announced[i]
		}
	}
}

// storedPeers returns peers without the fields that the cluster version does not allow on disk.
func (mb *Member) storedPeers(peers []datadir.Peer) []datadir.Peer {
	if mb.registry.Version() >= metadata.Version7 {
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
func (mb *Member) samePeers(now, saved []datadir.Peer, recently bool) bool {
	return slices.EqualFunc(now, saved, func(a, b datadir.Peer) bool {
		if _, alive := mb.cfg.Calls.Gossip.Member(a.Node); alive && recently && !b.Seen.IsZero() {
			a.Seen = b.Seen
		}
		return reflect.DeepEqual(a, b)
	})
}

// HandleOffline returns the known peers that are down.
func (a *Agent) HandleOffline(context.Context, layout.NodeID, struct{}) (offline []datadir.Peer, _ error) {
	if known := a.cfg.Dir.knownPeers.Load(); known != nil {
		for _, p := range *known {
			if _, alive := a.cfg.Calls.Gossip.Member(p.Node); !alive {
				offline = append(offline, p)
			}
		}
	}
	return offline, nil
}
