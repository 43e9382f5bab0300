package operator

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/calls"
)

// ChangeMembers implements admin.Service. It applies a change to the registry's Raft membership, and records the
// change as an event. If the change removes or replaces this node, the node reports that it is not ready from then
// on (see Leaving).
func (o *Operator) ChangeMembers(ctx context.Context, c metadata.MembersChange) error {
	if err := o.open.Registry.ChangeMembers(ctx, c); err != nil {
		return err
	}
	if c.Node == o.cfg.Self && (c.Verb == metadata.MembersRemove || c.Verb == metadata.MembersReplace) {
		o.leaving.Store(true)
	}
	o.cfg.Events.RecordChange(ctx, metadata.EventMember, fmt.Sprintf("%s (%s)", o.memberReason(c), admin.ActorOf(ctx)))
	return nil
}

// memberReason describes a membership change for the event log.
func (o *Operator) memberReason(c metadata.MembersChange) string {
	verb := c.Verb.String()
	if c.Verb == metadata.MembersUnwish {
		verb = "reset" // the name of this command in partctl
	}
	reason := verb + " " + o.open.View.Ref(c.Node).Name
	if !c.By.IsZero() {
		reason += " by " + o.open.View.Ref(c.By).Name
	}
	if c.Force {
		reason += ", forced"
	}
	return reason
}

// TransferLeadership implements admin.Service. It asks the Raft leader to transfer leadership to the given node,
// or to the best other voter if to is zero. It returns an error unless the leader has changed as requested.
func (o *Operator) TransferLeadership(ctx context.Context, to layout.NodeID) (admin.Leadership, error) {
	was, err := o.leadership(ctx)
	if err != nil || was.Leader.ID == to {
		return was, err
	}
	var answer transferAnswer
	if was.Leader.ID == o.cfg.Self {
		answer, err = o.HandleTransfer(ctx, o.cfg.Self, transferRequest{to})
	} else {
		answer, err = calls.Ask[transferAnswer](ctx, o.cfg.Calls, was.Leader.ID, calls.Transfer, transferRequest{to})
	}
	switch {
	case err != nil && !o.open.Registry.Knows(metadata.Version5):
		return was, fmt.Errorf("%w: %s did not transfer leadership; older releases do so only when they are stopped: %w", admin.ErrUnavailable, was.Leader.Name, err)
	case err != nil:
		return was, fmt.Errorf("%w: %s did not transfer leadership: %w", admin.ErrUnavailable, was.Leader.Name, err)
	case answer.Refusal != "":
		return was, fmt.Errorf("%w: %s", admin.ErrRefused, answer.Refusal)
	}
	is, err := o.leadership(ctx)
	if err != nil {
		return is, err
	}
	if is.Leader.ID == was.Leader.ID || !to.IsZero() && is.Leader.ID != to {
		return is, fmt.Errorf("%w: %s won the election; try again", admin.ErrUnavailable, is.Leader.Name)
	}
	o.cfg.Events.RecordChange(ctx, metadata.EventMember, fmt.Sprintf("transfer leadership from %s to %s (%s)", was.Leader.Name, is.Leader.Name, admin.ActorOf(ctx)))
	return is, nil
}

// leadership returns the current Raft leader and term. It first performs a linearizable read, so that the result
// is not stale.
func (o *Operator) leadership(ctx context.Context) (admin.Leadership, error) {
	if _, err := o.open.Registry.Topology(ctx); err != nil {
		return admin.Leadership{}, err
	}
	s := o.open.Registry.Status()
	if s.Leader.IsZero() {
		return admin.Leadership{}, fmt.Errorf("%w: no leader is known", admin.ErrUnavailable)
	}
	return admin.Leadership{Leader: o.open.View.Ref(s.Leader), Term: s.Term}, nil
}

// transferRequest is the request of calls.Transfer. If To is zero, the leader chooses the new leader.
type transferRequest struct {
	To layout.NodeID `json:"to,omitzero"`
}

// transferResponse is the response of calls.Transfer. If the requested node cannot become the leader, Refusal says
// why.
type transferAnswer struct {
	Refusal string `json:"refusal,omitempty"`
}

// HandleTransfer serves calls.Transfer on the leader. It transfers leadership as requested.
func (o *Operator) HandleTransfer(ctx context.Context, _ layout.NodeID, req transferRequest) (transferAnswer, error) {
	err := o.open.Registry.HandOverTo(ctx, req.To)
	if !errors.Is(err, metadata.ErrCannotLead) {
		return transferAnswer{}, err
	}
	who := "another node"
	if !req.To.IsZero() {
		who = o.open.View.Ref(req.To).Name
	}
	return transferAnswer{Refusal: who + " " + err.Error()}, nil
}
