package link

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
)

// firstRetry is the pause after a heartbeat failed, maybe only on a stale connection.
const firstRetry = 10 * time.Millisecond

// heartbeat tries until a member is reached, or there is no use in it any more. After failures
// Raft would pause for five intervals, in which a member that is back knows no leader.
func (t *Transport) heartbeat(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	call := func(resp *raft.AppendEntriesResponse) error {
		if err := t.lanes.send(id, target, args, resp); err != nil {
			return err
		}
		t.reach(id)
		t.cfg.Heard(id, args.Term)
		return nil
	}
	for pause := firstRetry; ; pause = min(2*pause, t.cfg.Interval) {
		if err := t.silence(); err != nil {
			return err
		}
		err := t.beats.send(id, args, resp, call)
		if err == nil {
			return nil
		}
		t.cfg.Logger.Error("failed to heartbeat to", "peer", target, "error", err)
		if tick.Sleep(t.ctx, pause) != nil {
			return err
		}
		if !t.cfg.BringsUp(args.Term, id) {
			return err
		}
	}
}

// leaderBeats are the heartbeats under way, one to each member. The library's leader
// steps down when those to a majority take longer than its lease. So while a member's
// silence is tolerated, its heartbeat counts as answered, and goes on by itself.
type leaderBeats struct {
	cfg Config

	mu     sync.Mutex
	closed bool
	way    map[raft.ServerID]*leaderBeat
	going  sync.WaitGroup
}

type leaderBeat struct {
	term   uint64
	done   chan struct{}
	answer raft.AppendEntriesResponse
	err    error
}

func (b *leaderBeat) over() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}

// send sends a heartbeat, unless the last one is still under way.
func (b *leaderBeats) send(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, call func(*raft.AppendEntriesResponse) error) error {
	tolerated := b.cfg.Tolerates(id, args.Term)
	b.mu.Lock()
	beat := b.way[id]
	if beat == nil && !tolerated {
		b.mu.Unlock()
		return call(resp)
	}
	if beat != nil && beat.term == args.Term && beat.over() {
		delete(b.way, id)
		if beat.err != nil {
			b.mu.Unlock()
			return beat.err
		}
		beat = nil
	}
	if beat == nil || beat.term != args.Term {
		if b.closed {
			b.mu.Unlock()
			return raft.ErrTransportShutdown
		}
		beat = &leaderBeat{term: args.Term, done: make(chan struct{})}
		b.way[id] = beat
		b.going.Go(func() {
			beat.err = call(&beat.answer)
			close(beat.done)
		})
	}
	b.mu.Unlock()
	if tolerated {
		*resp = raft.AppendEntriesResponse{Term: args.Term, Success: true} // nothing of args: the next answer is decoded over it
		return nil
	}
	<-beat.done
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.way[id] == beat {
		delete(b.way, id)
	}
	*resp = beat.answer
	return beat.err
}

// close waits for those under way, which the network's end ends.
func (b *leaderBeats) close() {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	b.going.Wait()
}
