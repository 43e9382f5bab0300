package metadata

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// call sends a request to another server's registry, with this node's current term, and returns the response. send
// is one of the methods of Peers. The other server passes the request to one of the Handle methods in this file.
// wire.go defines the messages.
func (r *Raft) call(ctx context.Context, to codec.Server, q request,
	send func(context.Context, layout.NodeID, []byte) ([]byte, error)) (response, error) {
	q.term = r.raft.CurrentTerm()
	return r.exchange(ctx, to, q, send)
}

// exchange is like call, but does not set the term, so it also works when Raft is not running. It checks that the
// response belongs to the request.
func (r *Raft) exchange(ctx context.Context, to codec.Server, q request,
	send func(context.Context, layout.NodeID, []byte) ([]byte, error)) (response, error) {
	q.cluster, q.from, q.to, q.number = r.cfg.Cluster, r.self, to, r.callNumber.Add(1)
	b, err := codec.Encode(q.code)
	if err != nil {
		return response{}, err
	}
	began := time.Now()
	b, err = send(ctx, to.Node, b)
	r.noteCall(to, began, err)
	if err != nil {
		return response{}, fmt.Errorf("call %s: %w", to, err)
	}
	var a response
	if err := codec.Decode(b, a.code); err != nil {
		return response{}, fmt.Errorf("response from %s: %w", to, err)
	}
	if a.kind != q.kind || a.from != to || a.number != q.number {
		return response{}, fmt.Errorf("response from %s: %w: it belongs to another request", to, codec.ErrMalformed)
	}
	switch {
	case a.status == statusOK:
		return a, nil
	case a.status == statusRefused:
		return a, ErrInvalid
	case a.status != statusNotLeader && q.kind == messageMembers:
		return a, nil // the leader refused the change of membership; the caller converts a.status to an error
	}
	return response{}, fmt.Errorf("%s: %w", to, errNotLeader)
}

func (r *Raft) callPropose(commands [][]byte) ([]txn.Result, error) {
	leader, ctx, cancel, err := r.otherLeader()
	if err != nil {
		return nil, err
	}
	defer cancel()
	a, err := r.call(ctx, leader, request{kind: messagePropose, commands: commands}, r.cfg.Peers.Propose)
	if err != nil {
		return nil, err
	}
	if len(a.results) != len(commands) {
		return nil, fmt.Errorf("response from %s: %w: %d results for %d commands", leader, codec.ErrMalformed, len(a.results), len(commands))
	}
	return a.results, nil
}

// HandlePropose handles a Peers.Propose call from another node. If the request is invalid, the error wraps
// ErrInvalid.
func (r *Raft) HandlePropose(ctx context.Context, b []byte) ([]byte, error) {
	q, err := r.receive(b, messagePropose, messageMembers)
	if err != nil {
		return nil, err
	}
	// Reject the request unless this node is the leader and the request carries its current term. A request from
	// an earlier term may have been delayed for any length of time, and its sender has since retried or given up.
	if term, ok := r.leads(); !ok || q.term != term {
		return r.reply(q, response{status: statusNotLeader})
	}
	if q.kind == messageMembers {
		return r.reply(q, r.answerMembers(ctx, q.members))
	}
	commands := make([]catalog.Proposal, len(q.commands))
	for i, cmd := range q.commands {
		// A command that cannot be decoded must not reach the log, because it would take every node's registry out
		// of service.
		_, needs, err := catalog.DecodeCommand(cmd)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		commands[i] = catalog.Proposal{Command: cmd, Needs: needs}
	}
	a := response{results: make([]txn.Result, len(commands))}
	for i, out := range r.local.submit(ctx, commands...) {
		a.results[i] = out.result
		if out.err != nil {
			a.results[i] = txn.Result{Code: txn.CodeUnknown}
		}
	}
	return r.reply(q, a)
}

// HandleReadIndex handles a Peers.ReadIndex call from another node. If the request is invalid, the error wraps
// ErrInvalid.
func (r *Raft) HandleReadIndex(ctx context.Context, b []byte) ([]byte, error) {
	q, err := r.receive(b, messageReadIndex)
	if err != nil {
		return nil, err
	}
	index, err := r.confirms.join(ctx)
	if err != nil {
		return r.reply(q, response{status: statusNotLeader})
	}
	// the follower will wait until it has applied this index, so tell it immediately that the index is committed
	r.transport.TellCommit(q.from.ID(), index)
	return r.reply(q, response{index: index})
}

// HandleTerm handles a Peers.Term call from another node. It responds to a term request with this node's current
// term, applied index, free space and write latency. Before a linearizable read, the leader uses the term in the
// response to confirm that it still leads. That is correct only because Raft stores a term before it votes in that
// term.
//
// Peers.Term also carries several other kinds of request; see messageKind in wire.go. If the request is invalid,
// the error wraps ErrInvalid.
func (r *Raft) HandleTerm(ctx context.Context, b []byte) ([]byte, error) {
	q, err := r.receive(b, messageTerm, messageDigest, messageMark, messageReach, messageLogEnd)
	if err != nil {
		return nil, err
	}
	switch {
	case q.kind == messageDigest:
		return r.reply(q, r.answerDigest(q))
	case q.kind == messageMark:
		r.marks.note(q.from, q.mark.index, q.mark.term)
		r.floor.noteApplied(q.from, q.mark.index, q.mark.term)
		return r.reply(q, response{mark: r.expectedOf(q.from)})
	case q.kind == messageLogEnd:
		return r.reply(q, r.answerLogEnd())
	case !r.admission.granted():
		// this server has not yet checked that its directory was not rolled back (see stalecopy.go), so its term
		// may be too low
		return r.reply(q, response{status: statusNotLeader})
	case q.kind == messageReach:
		return r.reply(q, r.answerReach(ctx, q))
	}
	// A drive that has only just become very slow must not look like a good place for the leadership.
	latency := max(r.slowness(), r.latency.slowRun().mean())
	return r.reply(q, response{term: r.raft.CurrentTerm(), index: r.fsm.applied.load(), freeSpace: r.space.now(), latency: latency})
}
