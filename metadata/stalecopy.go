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

// ErrEarlierCopy reports a stale copy: the registry's directory was rolled back to an older state, for example by
// restoring a VM snapshot. The server has lost entries that it acknowledged and votes that it cast, so it must
// never take part in Raft under the same server ID again. The files are not damaged, but the node must rejoin with
// an empty copy and a higher generation, the number that makes the server ID of each copy unique (see
// NextGeneration).
var ErrEarlierCopy = errors.New("the registry is a stale copy")

// admission keeps a starting server out of Raft until it has checked that its directory is not a stale copy. A
// stale copy is internally consistent, so only the other servers can detect it. Each of them keeps a mark for this
// server: the highest applied index and term that this server has reported (see marks.go).
//
// There are two checks:
//
//   - Before this server exchanges any Raft message with another server, it asks that server for the mark. It asks
//     each server once after Open (verifyWithPeer).
//   - This server does not vote, acknowledge entries or announce a term until it has asked every reachable server,
//     including non-voters (runAdmission). Without this second check, two servers that both lack entries could
//     form a majority before a third server could report the loss.
//
// Releases that support only Version1 neither send nor understand the request for a mark. See DESIGN.md, "Stale
// copies".
type admission struct {
	open     chan struct{} // closed once this server may take part in Raft
	opened   uint64        // the applied index when the registry was opened
	next     atomic.Uint32
	verified sync.Map // set of the codec.Servers that have passed verifyWithPeer
}

func (a *admission) granted() bool { return isClosed(a.open) }

// admissionTimeouts is how many election timeouts a starting server waits for servers that do not respond. It
// waits because those servers may be starting at the same time.
const admissionTimeouts = 2

// admissionRetryPause is how long a starting server waits before it asks an unresponsive server again.
const admissionRetryPause = 50 * time.Millisecond

// runAdmission queries all other servers and then admits this server to Raft. The only voter of a cluster waits
// longer for responses, because it becomes the leader as soon as it is admitted. After that, it ignores a response
// that shows its copy to be stale (see checkNotStale).
func (r *Raft) runAdmission() {
	wait := admissionTimeouts * r.cfg.HeartbeatTimeout
	if r.isOnlyVoter() {
		wait = max(wait, callTimeout)
	}
	ctx, cancel := context.WithTimeout(r.ctx, wait)
	defer cancel()
	fanout.Each(r.allServers(), func(_ int, s codec.Server) {
		for s != r.self && !r.queryServer(ctx, s) && ctx.Err() == nil {
			_ = tick.Sleep(ctx, admissionRetryPause)
		}
	})
	if err := r.checkOnlyVoter(); err != nil {
		r.fail(err)
	}
	if r.ctx.Err() == nil {
		close(r.admission.open)
		r.campaignIfOnlyVoter()
	}
}

// queryServer checks this server against the mark that the other server has for it. It also asks for the other
// server's own progress, and records that in r.floor, which keeps candidates with too short a log from being
// elected (see stalecopy_floor.go).
//
// queryServer reports whether the other server's progress is now known. If the other server is also starting, it
// refuses the term request that asks for its progress. This server still learns that progress, because the other
// server sends its own request for a mark, and that request contains the sender's progress.
func (r *Raft) queryServer(ctx context.Context, other codec.Server) bool {
	if r.verifyWithPeer(ctx, other) != nil || r.askLogEnd(ctx, other) != nil {
		return false
	}
	if a, err := r.call(ctx, other, request{kind: messageTerm}, r.cfg.Peers.Term); err == nil {
		r.floor.noteApplied(other, a.index, a.term)
	}
	return r.floor.heardFrom(other)
}

// verifyWithPeerTimeout calls verifyWithPeer with a timeout. It is for the transport, which has no context.
func (r *Raft) verifyWithPeerTimeout(other codec.Server) error {
	ctx, cancel := context.WithTimeout(r.ctx, link.CallTimeout)
	defer cancel()
	return r.verifyWithPeer(ctx, other)
}

// verifyWithPeer asks another server for its mark of this server, and takes the registry out of service if the
// mark shows a stale copy. After one success, it does not ask that server again.
func (r *Raft) verifyWithPeer(ctx context.Context, other codec.Server) error {
	if _, ok := r.admission.verified.Load(other); ok {
		return nil
	}
	select {
	case <-r.started: // wait until Raft has started, so that a stale copy is reported by Run instead of making Open fail
	case <-ctx.Done():
		return ctx.Err()
	}
	known, err := r.askMark(ctx, other)
	if err != nil {
		return err
	}
	if err := r.checkNotStale(other, known); err != nil {
		r.admission.next.Store(uint32(max(known.generation, r.self.Generation) + 1))
		r.fail(err)
		return err
	}
	r.admission.verified.Store(other, nil)
	return nil
}

// askMark returns the mark that the other server has for this server. The request carries this server's current
// progress.
//
// A release that supports only Version1 always refuses that request, but it responds to a plain request for its
// term. Below cluster version 2, askMark therefore follows a failed request with a term request. If the term
// request succeeds and a second request for the mark fails too, askMark assumes such a release and returns the
// zero mark.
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

// checkNotStale returns ErrEarlierCopy if a mark is ahead of this server. The parameter `known` is the mark, and
// `by` is the server that sent it. The mark's index is compared with the higher of the last log index and the
// applied index. The applied index can be higher after a snapshot was restored, and the last log index can be
// higher after a crash.
//
// The check always passes once a leader has been elected, because rejecting this server can no longer prevent
// harm. If this server helped to elect a leader that lacks entries, the metadata has already diverged (see
// diverged.go). Taking this server out of service could then leave the cluster without any majority.
func (r *Raft) checkNotStale(by codec.Server, known mark) error {
	index, term := max(r.journal.Log.Last(), r.fsm.applied.load()), r.journal.Votes.Term()
	switch {
	case known.generation < r.self.Generation: // the mark describes a previous copy on this node
		return nil
	case known.generation == r.self.Generation && known.index <= index && known.term <= term:
		return nil
	case r.hadLeader():
		return nil
	}
	return fmt.Errorf("%w: it is generation %d and ends at entry %d, term %d; server %s knows of generation %d, entry %d, term %d",
		ErrEarlierCopy, r.self.Generation, index, term, by, known.generation, known.index, known.term)
}

// hadLeader reports whether there has been a leader since the registry was opened.
func (r *Raft) hadLeader() bool {
	leader, _ := r.raft.LeaderWithID()
	return leader != "" || r.fsm.applied.load() > r.admission.opened
}

// NextGeneration returns the generation with which the node may rejoin after ErrEarlierCopy.
func (r *Raft) NextGeneration() Generation {
	return max(r.self.Generation+1, Generation(r.admission.next.Load()))
}
