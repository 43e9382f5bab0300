package metadata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

// callTimeout limits one call to another node, and one wait to enqueue an entry in Raft. A single operation may
// make several such calls or waits, and so may take longer.
const callTimeout = 2 * time.Second

// tries is the maximum number of attempts within Config.Timeout. With the default timeout, attempts are 20 ms
// apart.
const tries = 250

// bound returns a context that ends after Config.Timeout.
func (r *Raft) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, r.cfg.Timeout)
}

// pause waits before the next attempt. If ctx ends first, it returns an error that wraps both ErrUnavailable and
// `last`, the error of the previous attempt.
func (r *Raft) pause(ctx context.Context, last error) error {
	timer := time.NewTimer(r.cfg.Timeout / tries)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w (%w)", ErrUnavailable, last, ctx.Err())
	case <-r.ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(r.ctx))
	}
}

// propose commits a command through the current leader and returns its result. If the outcome is unknown, it
// proposes the command again. That is safe, because each command either is idempotent or carries an ID by which
// the state machine recognizes a duplicate.
func (r *Raft) propose(ctx context.Context, cmd txn.Command) ([]byte, error) {
	p, err := catalog.EncodeCommand(cmd)
	if err == nil {
		err = r.Require(p.Needs)
	}
	if err != nil {
		return nil, err
	}
	began := time.Now()
	defer r.observe("commit", began)
	var last error
	for first := began; ; {
		to := r.remote
		if r.raft.State() == raft.Leader {
			to = r.local
		}
		// The deadline is computed for each attempt, because the timeout grows if the drive slows down.
		try, cancel := context.WithDeadline(ctx, began.Add(r.allowForLoad(r.driveTimeout())))
		out, expired := to.submit(try, p)[0], try.Err() != nil
		cancel()
		if out.err == nil {
			return out.result.Payload, out.result.Err()
		}
		if errors.Is(out.err, ErrOneCopy) && r.secondCopyOverdue() {
			return nil, out.err
		}
		if last == nil || !expired {
			last = out.err // keep the error to report; a timeout does not replace an earlier error, which is more informative
		}
		// Decide how long to keep retrying. ErrEnqueueTimeout means that Raft did not accept the entry because it
		// is still writing an earlier one to the drive. In that case, use driveTimeout, which on a single node is
		// long enough for a sleeping drive to spin up.
		timeout := r.stretch(r.cfg.Timeout, commitAppends)
		if errors.Is(out.err, raft.ErrEnqueueTimeout) {
			timeout = r.driveTimeout()
		}
		retry, cancel := context.WithDeadline(ctx, began.Add(timeout))
		err := r.pause(retry, last)
		cancel()
		if err != nil && r.getsMoreTime(ctx, first) {
			began = time.Now()
		} else if err != nil {
			return nil, err
		}
	}
}

// flushToLog runs on the leader. It appends a batch of commands as one log entry, and sends each command its
// outcome.
//
// In a cluster with one voter and other members, flushToLog also waits until a second server has stored the entry
// (see secondcopy.go). If none does, the commands fail with ErrOneCopy although they were applied. Commands that
// an operator needs to repair the cluster succeed even then.
func (r *Raft) flushToLog(commands []*waiting) {
	if _, ok := r.leads(); !ok {
		answerAll(commands, errNotLeader)
		return
	}
	if commands = r.refuseWithoutSecondCopy(r.refuseGrowth(r.refuseNewer(commands))); len(commands) == 0 {
		return
	}
	p := txn.CommandBatch{Time: r.clock(), Commands: make([][]byte, len(commands))}
	for i, w := range commands {
		p.Commands[i] = w.Command
	}
	results, err := r.proposeBatch(p)
	if err == nil {
		err = r.awaitSecondCopy(r.ctx)
	}
	for i, w := range commands {
		if err == nil || errors.Is(err, ErrOneCopy) && w.AllowsOneCopy() {
			w.done <- outcome{result: results[i]}
		} else {
			w.done <- outcome{err: err}
		}
	}
}

// proposeBatch appends p as one log entry and returns the results of its commands. It checks neither the cluster
// version nor the free space, and does not wait for a second server. Ordinary commands must therefore go through
// flushToLog.
func (r *Raft) proposeBatch(p txn.CommandBatch) ([]txn.Result, error) {
	var future raft.ApplyFuture
	apply := func() raft.Future {
		future = r.raft.Apply(txn.EncodeBatch(p), r.allowForLoad(callTimeout))
		return future
	}
	if err := r.await(r.ctx, apply); err != nil {
		return nil, err
	}
	results, ok := future.Response().([]txn.Result)
	if !ok || len(results) != len(p.Commands) {
		return nil, fmt.Errorf("%w: %v", ErrUnavailable, future.Response())
	}
	return results, nil
}

// refuseNewer fails the commands that need a higher cluster version than the current one, and returns the others.
// This is the last check that keeps such a command out of the log, where members with an older release could not
// decode it.
//
// The leader can receive such a command for two reasons. Either the sender did not check the version, or the
// sender has already applied an increase of the cluster version and this node has not. In the second case, the
// sender's retry succeeds once this node has applied the increase.
func (r *Raft) refuseNewer(commands []*waiting) []*waiting {
	version := r.Version()
	return slices.DeleteFunc(commands, func(w *waiting) bool {
		if w.Needs <= version {
			return false
		}
		w.done <- outcome{err: r.Require(w.Needs)}
		return true
	})
}

// refuseGrowth fails the commands that would grow the registry while too many voters are low on space, and returns
// the others.
func (r *Raft) refuseGrowth(commands []*waiting) (rest []*waiting) {
	if !r.lead.full.Load() {
		return commands
	}
	for _, w := range commands {
		if w.Grows() {
			w.done <- outcome{result: txn.FullResult()}
		} else {
			rest = append(rest, w)
		}
	}
	return rest
}

// flushToLeader runs on a follower. It sends a batch of commands to the leader, which may combine them with the
// commands of other nodes in one log entry.
func (r *Raft) flushToLeader(commands []*waiting) {
	encoded := make([][]byte, len(commands))
	for i, w := range commands {
		encoded[i] = w.Command
	}
	results, err := r.callPropose(encoded)
	if err != nil {
		answerAll(commands, err)
		return
	}
	for i, w := range commands {
		if results[i].Code == txn.CodeUnknown {
			w.done <- outcome{err: errNotLeader}
		} else {
			w.done <- outcome{result: results[i]}
		}
	}
}
