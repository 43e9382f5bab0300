package link

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
)

// firstRetry is the delay before the first retry of a failed heartbeat. It is short because the cause may be only
// a stale pooled connection.
const firstRetry = 10 * time.Millisecond

// heartbeat sends a heartbeat, and retries until it succeeds or this server no longer replicates to the member as
// its leader. If the failures were returned, hashicorp/raft would back off for up to five heartbeat intervals, and
// a member that came back during that time would not know the leader.
func (t *Transport) heartbeat(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	call := func(resp *raft.AppendEntriesResponse) error {
		if err := t.lanes.send(id, target, args, resp); err != nil {
			return err
		}
		t.markReached(id)
		t.cfg.Heard(id, args.Term)
		return nil
	}
	for pause := firstRetry; ; pause = min(2*pause, t.cfg.Interval) {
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
// The leader in hashicorp/raft steps down if a majority does not respond within its lease, and the lease cannot be
// extended when machines are merely slow. So while Config.Tolerates allows a member to be late, send reports
// success immediately and lets the heartbeat finish in the background.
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

// send sends a heartbeat by invoking call. If the previous heartbeat of this term is still in flight, send uses
// its result instead of sending another.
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
		*resp = raft.AppendEntriesResponse{Term: args.Term, Success: true} // share no slices with args: Raft decodes the next response into resp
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

// close waits for the heartbeats in flight. The caller must close the network transport first, which makes them
// fail.
func (b *heartbeatSender) close() {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	b.running.Wait()
}
