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

// callTimeout bounds one call to another node, and one wait for a place in
// Raft's queue. An operation may make several.
const callTimeout = 2 * time.Second

// tries is how often an operation tries, at most, before its time is up: every
// 20 ms by default.
const tries = 250

// bound gives an operation its deadline.
func (r *Raft) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, r.cfg.Timeout)
}

// pause waits before the next try. When there is no time left it returns
// ErrUnavailable with the reason of the last try.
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

// propose has a command decided, wherever the leader is. A command whose
// outcome is unknown is proposed again: it has an ID of its own, and the state
// machine decides it once.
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
		try, cancel := context.WithDeadline(ctx, began.Add(r.driveTimeout())) // it grows if the drive slows down
		out, expired := to.submit(try, p)[0], try.Err() != nil
		cancel()
		if out.err == nil {
			return out.result.Payload, out.result.Err()
		}
		if errors.Is(out.err, ErrOneCopy) && r.hopeless() {
			return nil, out.err
		}
		if last == nil || !expired {
			last = out.err // that the time is up explains nothing
		}
		// If the log is only busy with an earlier entry, this is still a wait for the drive.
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

// flushToLog makes one log entry of the pack and answers every command in it.
func (r *Raft) flushToLog(commands []*waiting) {
	if _, ok := r.leads(); !ok {
		answerAll(commands, errNotLeader)
		return
	}
	if commands = r.refuseAlone(r.refuseGrowth(r.refuseNewer(commands))); len(commands) == 0 {
		return
	}
	p := txn.Pack{Time: r.clock(), Commands: make([][]byte, len(commands))}
	for i, w := range commands {
		p.Commands[i] = w.Command
	}
	results, err := r.proposePack(p)
	if err == nil {
		err = r.awaitOther(r.ctx)
	}
	for i, w := range commands {
		if err == nil || errors.Is(err, ErrOneCopy) && w.Mends() {
			w.done <- outcome{result: results[i]}
		} else {
			w.done <- outcome{err: err}
		}
	}
}

// proposePack makes a log entry of p and returns what became of its commands. It asks
// nothing: commands go by flushToLog.
func (r *Raft) proposePack(p txn.Pack) ([]txn.Result, error) {
	var future raft.ApplyFuture
	apply := func() raft.Future {
		future = r.raft.Apply(txn.EncodePack(p), callTimeout)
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

// refuseNewer answers the commands that some members may not know, and returns the
// others. Nothing else keeps them out of the log, where every member would meet them.
// Who sent one either did not ask, or has rows that are ahead of these, and tries again.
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

// refuseGrowth answers the commands that there is no room for, and returns the
// others.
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

// flushToLeader sends the pack to the leader, which makes a larger one of the
// packs of all nodes.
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
