package metadata

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
)

var errNoQuorum = errors.New("no majority of voters confirmed the term")

// sync makes the next read linearizable. It obtains a read index, which is the commit index of a confirmed leader,
// and waits until this node has applied the log up to that index. The node's rows (the state machine's key-value
// pairs) then include every change that any node acknowledged before the call. Without a sync, a missing row does
// not prove that something does not exist. See DESIGN.md, "The path of a read".
func (r *Raft) sync(ctx context.Context) error {
	if err := failureOf(ctx); err != nil {
		return err
	}
	began := time.Now()
	defer r.observe("read", began)
	for {
		if err := r.syncOnce(ctx); !errors.Is(err, context.DeadlineExceeded) || !r.getsMoreTime(ctx, began) {
			return err
		}
	}
}

func (r *Raft) syncOnce(ctx context.Context) error {
	began, had := r.cfg.elapsed(), r.fsm.applied.load()
	if index, ok := r.readIndexAlone(); ok && index == had && ctx.Err() == nil {
		r.noteSync(began) // fast path: the read index is already applied, so skip the cost of creating a context with a timeout
		return r.inService()
	}
	ctx, cancel := context.WithTimeout(ctx, r.driveTimeout())
	defer cancel()
	index, err := r.readIndex(ctx)
	if err != nil {
		return err
	}
	if err := checkReadIndex(index, had); err != nil {
		r.fail(err)
		return r.inService()
	}
	if err := r.fsm.applied.wait(ctx, index); err != nil {
		return fmt.Errorf("%w: wait for index %d: %w", ErrUnavailable, index, err)
	}
	r.noteSync(began)
	return r.inService()
}

func (r *Raft) readIndex(ctx context.Context) (uint64, error) {
	for {
		if index, ok := r.readIndexAlone(); ok && ctx.Err() == nil {
			return index, nil
		}
		from := r.fetches
		if r.raft.State() == raft.Leader {
			from = r.confirms
		}
		index, err := from.join(ctx)
		if err == nil {
			return index, nil
		}
		if err := r.pause(ctx, err); err != nil {
			return 0, err
		}
	}
}

// readIndexAlone returns the read index without contacting other servers, if this node leads and is the only
// voter.
//
// The node checks that it leads the same term before and after it reads the index and the configuration, so both
// belong to that term.
//
// No later term can have a leader yet. That leader would need the votes of a majority of this configuration, or of
// the previous or next one. Raft changes one voter at a time, so those configurations have at most two voters, and
// a majority of two needs both. Every such majority therefore includes this node. This node stores a new term
// before it votes in that term, so if it had voted, the second check would have seen the new term and failed.
//
// The result is the commit index, not the applied index, because a non-voter may have applied a committed entry
// before this node did, and may already have shown the change to a client.
func (r *Raft) readIndexAlone() (index uint64, ok bool) {
	term, ok := r.leads()
	if !ok {
		return 0, false
	}
	index = r.raft.CommitIndex()
	if !r.isOnlyVoter() {
		return 0, false
	}
	after, ok := r.leads()
	return index, ok && after == term
}

// confirmReadIndex obtains one read index on the leader; concurrent reads share a call (see rounds.go). It first
// reads the commit index, and then confirms that a majority of voters are still in this leader's term. A voter
// stores a new term before it votes in that term, so no later leader can have been elected before the call. The
// index therefore covers every write that was acknowledged before the call. This argument does not depend on
// timing, so it holds even if the process is paused between any two steps.
func (r *Raft) confirmReadIndex(ctx context.Context) (uint64, error) {
	term, ok := r.leads()
	if !ok {
		return 0, errNotLeader
	}
	index := r.raft.CommitIndex()
	// A read waits until the state machine has applied this index. Raft's no-op and barrier entries never reach
	// the state machine, so the wait could hang if the last committed entry were one of those. It never is: this
	// package writes no barriers, and a leader is ready only after it has committed an empty batch that follows
	// its no-op (see leadership.readyTerm).
	voters, self := r.otherVoters()
	if !self {
		return 0, errNotLeader
	}
	need := (len(voters) + 1) / 2 // this many other voters and this node form a majority
	return index, r.confirmTerm(ctx, term, voters, need)
}

// spareDelay is how long confirmTerm waits for the voters that it asked initially, before it also asks the others.
const spareDelay = 10 * time.Millisecond

// confirmTerm returns nil once enough voters have confirmed that they are in the given term. The parameter `need`
// is the required number. confirmTerm initially asks only that many voters, choosing those that responded most
// recently. It asks the remaining voters as soon as one fails to confirm, or after spareDelay.
func (r *Raft) confirmTerm(ctx context.Context, term uint64, voters []codec.Server, need int) error {
	if need == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.adaptive.now())
	defer cancel()
	answers := make(chan bool, len(voters))
	asked, left := 0, len(voters)
	ask := func(count int) {
		for ; asked < count; asked++ {
			terms := r.termRounds(voters[asked])
			r.workers.Go(func() {
				a, err := terms.join(ctx)
				answers <- err == nil && a.term == term
			})
		}
	}
	voters = r.contacts.latestFirst(voters)
	ask(min(need, len(voters)))
	late := time.NewTimer(spareDelay)
	defer late.Stop()
	for left >= need {
		select {
		case yes := <-answers:
			left--
			if !yes {
				ask(len(voters))
			} else if need--; need == 0 {
				return nil
			}
		case <-late.C:
			ask(len(voters))
		}
	}
	return errNoQuorum
}

// fetchReadIndex requests one read index from the leader.
func (r *Raft) fetchReadIndex(context.Context) (uint64, error) {
	leader, ctx, cancel, err := r.otherLeader()
	if err != nil {
		return 0, err
	}
	defer cancel()
	a, err := r.call(ctx, leader, request{kind: messageReadIndex}, r.cfg.Peers.ReadIndex)
	return a.index, err
}

// otherVoters returns the voters other than this server, and whether this server is a voter.
func (r *Raft) otherVoters() (others []codec.Server, self bool) {
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		if voter := codec.ServerOf(s.ID); voter == r.self {
			self = true
		} else {
			others = append(others, voter)
		}
	}
	return others, self
}

// servers returns the servers of the latest configuration in this node's log, which may not be committed.
func (r *Raft) servers() []raft.Server {
	f := r.raft.GetConfiguration() // does not block; the library returns a cached copy
	if f.Error() != nil {
		return nil
	}
	return f.Configuration().Servers
}
