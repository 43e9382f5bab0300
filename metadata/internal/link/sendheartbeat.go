package link

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
)

// firstRetry is the delay before the first retry of a failed heartbeat. The delay is short because the only
// problem may be that the pooled connection was broken. In that case, a retry on a new connection succeeds
// immediately.
const firstRetry = 10 * time.Millisecond

// heartbeat sends a heartbeat to a member. It retries until the heartbeat succeeds, or until this server is no
// longer the member's leader. If heartbeat returned each failure, hashicorp/raft would back off for up to five
// heartbeat intervals. A member that came back during that pause would not learn who the leader is until the pause
// ended.
func (t *Transport) heartbeat(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	call := func(resp *raft.AppendEntriesResponse) error {
		if err := t.lanes.send(id, target, args, resp); err != nil {
			return err
		}
		t.markReached(id)
		t.cfg.Heard(id, args.Term)
		return nil
	}
	backoff := tick.Backoff{First: firstRetry, Max: t.cfg.Interval}
	for pause := backoff.First; ; pause = backoff.Next(pause) {
		if err := t.waitWhileStuck(); err != nil {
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
		if !t.cfg.ReplicatesTo(args.Term, id) {
			return err
		}
	}
}

// heartbeatSender tracks the heartbeats in flight, at most one for each member.
//
// A leader in hashicorp/raft steps down if a majority does not respond within a fixed time, its lease. The library
// offers no way to extend the lease when machines are merely slow, so heartbeatSender hides late responses from
// the library. The callback Config.Tolerates says whether a member has responded recently enough to count as
// responsive. As long as it has, send reports success to Raft immediately, and lets the real heartbeat finish in
// the background.
type heartbeatSender struct {
	cfg Config

	mu       sync.Mutex
	closed   bool
	inFlight map[raft.ServerID]*pendingHeartbeat
	running  sync.WaitGroup
}

type pendingHeartbeat struct {
	term     uint64
	done     chan struct{}
	response raft.AppendEntriesResponse
	err      error
}

func (b *pendingHeartbeat) finished() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}

// send sends a heartbeat by invoking the function `call`. If the previous heartbeat of this term to the member is
// still in flight, send does not start another. It then either reports success, if Config.Tolerates allows that,
// or waits for the result of the previous heartbeat.
func (b *heartbeatSender) send(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, call func(*raft.AppendEntriesResponse) error) error {
	tolerated := b.cfg.Tolerates(id, args.Term)
	b.mu.Lock()
	beat := b.inFlight[id]
	if beat == nil && !tolerated {
		b.mu.Unlock()
		return call(resp)
	}
	if beat != nil && beat.term == args.Term && beat.finished() {
		delete(b.inFlight, id)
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
		beat = &pendingHeartbeat{term: args.Term, done: make(chan struct{})}
		b.inFlight[id] = beat
		b.running.Go(func() {
			beat.err = call(&beat.response)
			close(beat.done)
		})
	}
	b.mu.Unlock()
	if tolerated {
		// do not copy slices from args: Raft reuses resp, and decoding the next response into it would overwrite
		// them
		*resp = raft.AppendEntriesResponse{Term: args.Term, Success: true}
		return nil
	}
	<-beat.done
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.inFlight[id] == beat {
		delete(b.inFlight, id)
	}
	*resp = beat.response
	return beat.err
}

// close waits for the heartbeats in flight. The caller must close the network transport first, so that those
// heartbeats fail instead of blocking.
func (b *heartbeatSender) close() {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	b.running.Wait()
}
