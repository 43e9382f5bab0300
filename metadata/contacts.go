package metadata

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// contacts are the questions for terms to other nodes: at most maxRounds to each at
// a time, however many rounds want to know, so that a frozen node holds up a few
// calls and not thousands. The answers are kept for status pages.
type contacts struct {
	mu   sync.Mutex
	peer map[codec.Server]*contact
}

type contact struct {
	*rounds[answer]
	at      time.Time // of the last answer; guarded by contacts.mu
	applied uint64    // the highest in any answer; guarded by contacts.mu
}

// asker returns the rounds of questions to a server. Only workers call it, for
// it may start one.
func (r *Raft) asker(to codec.Server) *contact {
	r.contacts.mu.Lock()
	defer r.contacts.mu.Unlock()
	if r.contacts.peer == nil {
		r.contacts.peer = map[codec.Server]*contact{}
	}
	p := r.contacts.peer[to]
	if p == nil {
		p = &contact{}
		p.rounds = newRounds(r.ctx, &r.workers, func(ctx context.Context) (answer, error) {
			return r.askTerm(ctx, to, p)
		})
		r.contacts.peer[to] = p
	}
	return p
}

func (r *Raft) askTerm(ctx context.Context, to codec.Server, p *contact) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, r.patience.now())
	defer cancel()
	a, err := r.call(ctx, to, request{kind: messageTerm}, r.cfg.Peers.Term)
	if err == nil {
		r.contacts.mu.Lock()
		p.at, p.applied = time.Now(), max(p.applied, a.index) // answers arrive in any order
		r.contacts.mu.Unlock()
		r.marks.note(to, a.index, a.term)
	}
	return a, err
}

// latestFirst returns servers in the order of their last answers, so that one
// that stopped answering is found once.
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

// last returns when a server last answered and what it had applied then.
func (c *contacts) last(of codec.Server) (at time.Time, applied uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peer[of]; p != nil {
		return p.at, p.applied
	}
	return time.Time{}, 0
}
