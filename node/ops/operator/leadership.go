package operator

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// TransferLeadership asks the Raft leader to transfer leadership to the node with the
// given ID. If the ID is zero, the leader chooses another voter. It returns an error unless the leader has changed
// as requested.
func (o *Operator) TransferLeadership(ctx context.Context, to layout.NodeID) (admin.Leadership, error) {
	was, err := o.leadership(ctx)
	if err != nil || was.Leader.ID == to {
		return was, err
	}
	var response transferResponse
	if was.Leader.ID == o.cfg.Self {
		response, err = o.HandleTransfer(ctx, o.cfg.Self, transferRequest{to})
	} else {
		response, err = calls.Ask[transferResponse](ctx, o.cfg.Calls, was.Leader.ID, calls.Transfer, transferRequest{to})
	}
	switch {
	case err != nil:
		return was, fmt.Errorf("%w: %s did not transfer leadership: %w", admin.ErrUnavailable, was.Leader.Name, err)
	case response.Refusal != "":
		return was, fmt.Errorf("%w: %s", admin.ErrRefused, response.Refusal)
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
type transferResponse struct {
	Refusal string `json:"refusal,omitempty"`
}

// HandleTransfer serves calls.Transfer on the leader. It transfers leadership as requested.
func (o *Operator) HandleTransfer(ctx context.Context, _ layout.NodeID, req transferRequest) (transferResponse, error) {
	err := o.open.Registry.HandOverTo(ctx, req.To)
	if !errors.Is(err, metadata.ErrCannotLead) {
		return transferResponse{}, err
	}
	target := "another node"
	if !req.To.IsZero() {
		target = o.open.View.Ref(req.To).Name
	}
	return transferResponse{Refusal: target + " " + err.Error()}, nil
}
