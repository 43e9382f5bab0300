package metadata

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/link"
)

// ErrEarlierCopy reports that the registry's directory is an earlier copy of
// itself: the server has less than it once had. It has forgotten entries that it
// acknowledged and votes that it gave, so it must not speak as itself again. The
// copy is not damaged, but its node needs another, of generation NextGeneration.
var ErrEarlierCopy = errors.New("the registry is a stale copy")

// A directory that was taken back to an earlier copy is sound in itself. Only others
// can know, by their marks. So a server asks each other one how far it had been, once in
// its life, before it says anything to it by Raft or listens to it. And it takes part in
// nothing, by no vote, acknowledgement or term, before it has asked all servers that can
// be reached, with or without a vote: who knows better must be heard before two that do not are a majority.
//
// Programs of before know no such question, and ask none.
type admission struct {
	open   chan struct{} // closed once the server may take part
	opened uint64        // what was applied when the registry was opened
	next   atomic.Uint32
	met    sync.Map // of server: nothing of it is held against this one
}

func (a *admission) given() bool { return isClosed(a.open) }

// rollTimeouts is for how many election time-outs a server that starts waits for
// others that do not answer. They may be starting, too.
const rollTimeouts = 2

// rollPause is how long it waits before it asks one of them again.
const rollPause = 50 * time.Millisecond

// callRoll asks all other servers, and then lets this one take part. An only voter waits
// longer: it would lead at once, and only those that it waits for can know better.
func (r *Raft) callRoll() {
	wait := rollTimeouts * r.cfg.HeartbeatTimeout
	if r.isOnlyVoter() {
		wait = max(wait, callTimeout)
	}
	ctx, cancel := context.WithTimeout(r.ctx, wait)
	defer cancel()
	fanout.Each(r.allServers(), func(_ int, s codec.Server) {
		for s != r.self && !r.hearOut(ctx, s) && ctx.Err() == nil {
			_ = tick.Sleep(ctx, rollPause)
		}
	})
	if err := r.checkOnlyVoter(); err != nil {
		r.fail(err)
	}
	if r.ctx.Err() == nil {
		close(r.admission.open)
		r.standAlone()
	}
}

// hearOut learns how far this server once was and how far the other one is, and reports
// whether it did. One that is starting too does not answer for its term, but says how far it
// is when it asks.
func (r *Raft) hearOut(ctx context.Context, other codec.Server) bool {
	if r.meet(ctx, other) != nil || r.askLogEnd(ctx, other) != nil {
		return false
	}
	if a, err := r.call(ctx, other, request{kind: messageTerm}, r.cfg.Peers.Term); err == nil {
		r.floor.noteApplied(other, a.index, a.term)
	}
	return r.floor.heardFrom(other)
}

// meetSoon is meet for whoever has no context.
func (r *Raft) meetSoon(other codec.Server) error {
	ctx, cancel := context.WithTimeout(r.ctx, link.CallTimeout)
	defer cancel()
	return r.meet(ctx, other)
}

// meet asks a server what it holds against this one, unless it has.
func (r *Raft) meet(ctx context.Context, other codec.Server) error {
	if _, ok := r.admission.met.Load(other); ok {
		return nil
	}
	select {
	case <-r.started: // what is found now ends Run, not Open
	case <-ctx.Done():
		return ctx.Err()
	}
	known, err := r.askMark(ctx, other)
	if err != nil {
		return err
	}
	if err := r.judge(other, known); err != nil {
		r.admission.next.Store(uint32(max(known.generation, r.self.Generation) + 1))
		r.fail(err)
		return err
	}
	r.admission.met.Store(other, nil)
	return nil
}

// askMark asks a server how far this one was. An earlier program refuses the
// question, again and again, but not that for its term.
func (r *Raft) askMark(ctx context.Context, other codec.Server) (mark, error) {
	q := request{kind: messageMark, mark: mark{r.self.Generation, r.fsm.applied.load(), r.journal.Votes.Term()}}
	a, err := r.exchange(ctx, other, q, r.cfg.Peers.Term)
	if err == nil || r.Knows(Version2) {
		return a.mark, err
	}
	if _, err := r.exchange(ctx, other, request{kind: messageTerm}, r.cfg.Peers.Term); err != nil {
		return mark{}, err
	}
	if a, err = r.exchange(ctx, other, q, r.cfg.Peers.Term); ctx.Err() != nil {
		return mark{}, err
	}
	return a.mark, nil
}

// judge compares what another server knows with what this one has: rows of a
// snapshot may be ahead of the log, and after a crash the log is ahead of the rows.
//
// Once there is a leader, it is too late. If this server helped to elect one that lacks
// something, there are two histories already (history.go), and without this one there
// might be no majority for either.
func (r *Raft) judge(by codec.Server, known mark) error {
	index, term := max(r.journal.Log.Last(), r.fsm.applied.load()), r.journal.Votes.Term()
	switch {
	case known.generation < r.self.Generation: // and nothing of this one
		return nil
	case known.generation == r.self.Generation && known.index <= index && known.term <= term:
		return nil
	case r.wentOn():
		return nil
	}
	return fmt.Errorf("%w: it is generation %d and ends at entry %d, term %d; server %s knows of generation %d, entry %d, term %d",
		ErrEarlierCopy, r.self.Generation, index, term, by, known.generation, known.index, known.term)
}

// wentOn reports whether there has been a leader since the registry was opened.
func (r *Raft) wentOn() bool {
	leader, _ := r.raft.LeaderWithID()
	return leader != "" || r.fsm.applied.load() > r.admission.opened
}

// NextGeneration is the one as which the node of an earlier copy may come back.
func (r *Raft) NextGeneration() Generation {
	return max(r.self.Generation+1, Generation(r.admission.next.Load()))
}
