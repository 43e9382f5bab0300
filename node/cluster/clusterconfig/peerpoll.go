package clusterconfig

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

const (
	// gossipDelay is how long after the first question a node that seems offline may merely be unknown to gossip.
	gossipDelay = 3 * time.Second
	// silentTimeout is how long a node may be online without responding, before it is treated as offline.
	silentTimeout = 30 * time.Second
	// awaitTimeout limits the wait of one write, which checks every awaitStep.
	awaitTimeout, awaitStep = 10 * time.Second, 10 * time.Millisecond
)

var errPeersUnknown = fmt.Errorf("%w: other nodes have not said yet whether they have default_encryption", metadata.ErrUnavailable)

// peerPoll puts one question to every member of the registry, and tells writes when enough of them have responded.
type peerPoll struct {
	servers  func() []metadata.Server
	online   func(layout.NodeID) bool
	ask      func(context.Context, layout.NodeID) error // acts on the response; fails if there is none
	needless func() bool                                // whether the responses no longer matter

	mu        sync.Mutex
	began     time.Time // of the first question; zero before
	finished  bool      // every member has responded
	responded map[layout.NodeID]bool
	since     map[layout.NodeID]time.Time // when a member that has not responded came online
}

// askRemaining asks the members that have not responded, and reports whether the poll is over. This node's copy of the
// registry must have caught up, so that it knows the members.
func (p *peerPoll) askRemaining(ctx context.Context) bool {
	if p.needless() {
		return true
	}
	p.mu.Lock()
	if p.began.IsZero() {
		p.began, p.responded, p.since = time.Now(), map[layout.NodeID]bool{}, map[layout.NodeID]time.Time{}
	}
	servers := p.servers()
	remaining := slices.DeleteFunc(slices.Clone(servers), func(s metadata.Server) bool { return p.responded[s.Node] })
	p.mu.Unlock()
	fanout.Each(remaining, func(_ int, s metadata.Server) {
		err := p.ask(ctx, s.Node)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.responded[s.Node] = err == nil
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.finished = len(servers) > 0 && !slices.ContainsFunc(servers, func(s metadata.Server) bool { return !p.responded[s.Node] })
	return p.finished
}

// await waits until the responses are sufficient.
func (p *peerPoll) await(ctx context.Context) error {
	for began := time.Now(); !p.sufficient(); {
		if time.Since(began) >= awaitTimeout {
			return errPeersUnknown
		}
		if err := tick.Sleep(ctx, awaitStep); err != nil {
			return err
		}
	}
	return nil
}

// sufficient reports whether the members that are up have responded. If a write can commit, they include a majority of the
// voters, whatever gossip says.
func (p *peerPoll) sufficient() bool {
	if p.needless() {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.finished || p.began.IsZero() {
		return p.finished
	}
	servers, awaited := p.servers(), false
	for _, s := range servers {
		awaited = !p.responded[s.Node] && p.mayRespond(s.Node) || awaited
	}
	return !awaited && metadata.Voting(servers, func(i int) bool { return p.responded[servers[i].Node] }).Quorum().Holds()
}

// mayRespond reports whether a member that has not responded is worth waiting for. It needs p.mu.
func (p *peerPoll) mayRespond(node layout.NodeID) bool {
	if !p.online(node) {
		delete(p.since, node)
		return time.Since(p.began) < gossipDelay
	}
	if p.since[node].IsZero() {
		p.since[node] = time.Now()
	}
	return time.Since(p.since[node]) < silentTimeout
}
