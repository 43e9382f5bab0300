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

// Every node stores the address, drives and last-seen time of each other node in peers.json, so that an operator
// can locate a node that is down. This file has the helpers for drives and last-seen times. KeepPeers, in
// peers.go, is the loop that calls them.

const (
	// seenInterval is how often the last-seen times of running nodes are saved. When a node goes down, its
	// last-seen time is saved immediately.
	seenInterval = 5 * time.Minute
	// maxDriveQueries is the maximum number of nodes that one call to learnDrives asks for their drives.
	maxDriveQueries = 16
)

// DriveLister asks a node for its drives. It returns nil if the node does not respond or has not opened its drives
// yet.
type DriveLister func(context.Context, layout.NodeID) *[]datadir.PeerDrive

// learnDrives sets the Drives field of the running nodes in peers, by calling drivesOf. It asks each peer once
// after this node has started, and again whenever the peer restarts or gossip shows a different number of drives
// for it. The map `asked` keeps state between calls, so the caller must pass the same map each time. For each
// peer, the map holds the number of drives that gossip showed when the peer last responded.
func (mb *Member) learnDrives(ctx context.Context, peers []datadir.Peer, asked map[layout.NodeID]int, drivesOf DriveLister) {
	var due []*datadir.Peer
	var announced []int
	for i, p := range peers {
		if m, alive := mb.cfg.Calls.Gossip.Member(p.Node); !alive || m.DriveCount() == 0 {
			delete(asked, p.Node)
		} else if asked[p.Node] != m.DriveCount() && len(due) < maxDriveQueries {
			due, announced = append(due, &peers[i]), append(announced, m.DriveCount())
		}
	}
	for i, drives := range fanout.Map(due, func(p *datadir.Peer) *[]datadir.PeerDrive { return drivesOf(ctx, p.Node) }) {
		if drives != nil {
			due[i].Drives, asked[due[i].Node] = drives, announced[i]
		}
	}
}

// storedPeers returns peers in the form in which they may be saved. Before cluster version 7, the format of
// peers.json has no last-seen times or drives.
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

// samePeers reports whether the current list of peers (`now`) equals the list that was last saved, so that
// peers.json need not be written. If `recently` is true, the file was written less than seenInterval ago, and
// samePeers ignores changes to the last-seen times of running nodes.
func (mb *Member) samePeers(now, saved []datadir.Peer, recently bool) bool {
	return slices.EqualFunc(now, saved, func(a, b datadir.Peer) bool {
		if _, alive := mb.cfg.Calls.Gossip.Member(a.Node); alive && recently && !b.Seen.IsZero() {
			a.Seen = b.Seen
		}
		return reflect.DeepEqual(a, b)
	})
}

// HandleOffline serves another node's request for what this node knows about offline nodes. It returns the known
// peers that gossip does not show as alive.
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
