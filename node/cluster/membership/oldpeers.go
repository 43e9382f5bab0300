package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// OldestPeer is the cluster version of 0.7, the oldest release that this one runs beside.
const OldestPeer = metadata.Version11

// These limit how long a start waits for a peer to respond, and for gossip to find one at another address.
const (
	releaseTimeout = 3 * time.Second
	peerSearch     = 2 * time.Second
)

// releaseReport is the part of the response to calls.Status that names a node's release. Every release has it.
type releaseReport struct {
	Version string           `json:"version"`
	Knows   metadata.Version `json:"knows"`
}

// RefuseOldPeers returns an error if another node of the cluster runs a release before 0.7. Call it before the drives
// and the registry are opened. A node that does not respond counts as stopped, and none is asked again after the start.
func (a *Agent) RefuseOldPeers(ctx context.Context) error {
	if a.MinVersion() >= OldestPeer { // it was raised because all members supported that version
		return nil
	}
	if len(a.cfg.Seeds)+len(a.visiblePeers()) == 0 {
		return nil
	}
	return refuseOldPeers(ctx, a.visiblePeers, a.askRelease)
}

// refuseOldPeers asks each visible address once, until every node has responded or the search is over.
func refuseOldPeers(ctx context.Context, visible func() []datadir.Peer, ask func(context.Context, string) *releaseReport) error {
	asked, responded := map[string]bool{}, map[layout.NodeID]bool{}
	for began := time.Now(); ; {
		all := visible()
		peers := slices.DeleteFunc(slices.Clone(all), func(p datadir.Peer) bool { return asked[p.Addr] })
		for i, r := range fanout.Map(peers, func(p datadir.Peer) *releaseReport { return ask(ctx, p.Addr) }) {
			asked[peers[i].Addr] = true
			if r == nil {
				continue
			}
			if r.Knows < OldestPeer {
				return oldPeerError(peers[i].Name, r.Version)
			}
			responded[peers[i].Node] = true
		}
		missing := len(all) == 0 || slices.ContainsFunc(all, func(p datadir.Peer) bool { return !responded[p.Node] })
		if !missing || time.Since(began) >= peerSearch {
			return nil
		}
		if err := tick.Sleep(ctx, formationRound); err != nil {
			return err
		}
	}
}

// visiblePeers returns the other nodes at their last known addresses, and at those that gossip shows.
func (a *Agent) visiblePeers() []datadir.Peer {
	peers := slices.Clone(a.cfg.Dir.KnownPeers())
	for _, m := range a.cfg.Calls.Gossip.Members() {
		if m.ID != a.cfg.Dir.self && m.Cluster == a.cfg.Dir.Cluster() {
			peers = append(peers, datadir.Peer{Node: m.ID, Name: m.Name, Addr: m.PeerAddr()})
		}
	}
	return peers
}

// askRelease returns nil if no node of this cluster responds at addr.
func (a *Agent) askRelease(ctx context.Context, addr string) *releaseReport {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	r, err := calls.JSON[struct{}, releaseReport](ctx, struct{}{}, func(ctx context.Context, b []byte) ([]byte, error) {
		return a.cfg.Calls.Peers.CallAddr(ctx, addr, calls.Status, b)
	})
	if err != nil {
		return nil
	}
	return &r
}

func oldPeerError(name, release string) error {
	return fmt.Errorf("node %s runs a release before 0.7 (%s), and this release cannot run beside it. This node's data is unchanged. "+
		"Either upgrade all nodes to 0.7 first, or stop all nodes and then start them with this release; "+
		"see docs/guides/upgrade.md#upgrade-from-06-or-earlier", name, release)
}
