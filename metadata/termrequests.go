package metadata

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// contacts tracks the term requests that this node sends to other servers. A term request returns a server's
// current term, applied index, free disk space and log append latency. The leader uses it to confirm before a read
// that it still leads, and to check the health of the members. Every node uses it to record the progress of the
// voters (see marks.go).
//
// Concurrent callers share requests (see rounds.go), and at most maxRounds requests to each server are in flight.
// A server that hangs therefore ties up only a few network calls instead of thousands. The latest responses are
// kept for Status.
type contacts struct {
	mu   sync.Mutex
	peer map[codec.Server]*contact
}

type contact struct {
	*rounds[response]
	at      time.Time // the time of the last response; guarded by contacts.mu
	applied uint64    // the highest applied index in any response; guarded by contacts.mu
}

// termRounds returns the contact through which concurrent callers share their term requests to the given server.
//
// The first call for a server adds goroutines to the WaitGroup r.workers. Adding to a WaitGroup during Wait is
// safe only while its counter is above zero. Once Close has begun to wait for r.workers, only goroutines in that
// group may therefore call termRounds.
func (r *Raft) termRounds(to codec.Server) *contact {
	r.contacts.mu.Lock()
	defer r.contacts.mu.Unlock()
	if r.contacts.peer == nil {
		r.contacts.peer = map[codec.Server]*contact{}
	}
	p := r.contacts.peer[to]
	if p == nil {
		p = &contact{}
		p.rounds = newRounds(r.ctx, &r.workers, func(ctx context.Context) (response, error) {
			return r.askTerm(ctx, to, p)
		})
		r.contacts.peer[to] = p
	}
	return p
}

func (r *Raft) askTerm(ctx context.Context, to codec.Server, p *contact) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, r.adaptive.now())
	defer cancel()
	a, err := r.call(ctx, to, request{kind: messageTerm}, r.cfg.Peers.Term)
	if err == nil {
		r.contacts.mu.Lock()
		p.at, p.applied = time.Now(), max(p.applied, a.index) // responses may arrive out of order
		r.contacts.mu.Unlock()
		r.marks.note(to, a.index, a.term)
	}
	return a, err
}

// latestFirst sorts servers by their last response, most recent first. To confirm a read, the leader first asks
// only the servers at the front. A server that has stopped responding moves to the back, so it delays only one
// confirmation.
func (c *contacts) latestFirst(servers []codec.Server) []codec.Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := func(of codec.Server) (at time.Time) {
		if p := c.peer[of]; p != nil {
			at = p.at
		}
		return at
	}
	return slices.SortedStableFunc(slices.Values(servers), func(a, b codec.Server) int { return at(b).Compare(at(a)) })
}

// last returns when a server last responded, and the highest applied index that it has reported.
func (c *contacts) last(of codec.Server) (at time.Time, applied uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peer[of]; p != nil {
		return p.at, p.applied
	}
	return time.Time{}, 0
}
