package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Members implements admin.Service.
func (o operator) Members(ctx context.Context) (admin.MemberList, error) {
	list, _, err := o.membersAndNodes(ctx)
	return list, err
}

// membersAndNodes lists the members, and the nodes from which their state was taken.
func (o operator) membersAndNodes(ctx context.Context) (admin.MemberList, []admin.Node, error) {
	m, err := o.members(ctx)
	if err != nil {
		return admin.MemberList{}, nil, err
	}
	nodes := o.nodes(ctx)
	list := admin.MemberList{Version: m.Version, Settled: m.Settled, Removed: []admin.NodeRef{}}
	for _, node := range m.Removed {
		list.Removed = append(list.Removed, o.ref(node))
	}
	leader := o.registry.Status().Leader
	for _, member := range m.Members {
		entry := admin.Member{NodeRef: o.ref(member.Node), Role: admin.RoleNonvoter, Wish: member.Wish.String()}
		switch {
		case member.Node == leader:
			entry.Role = admin.RoleLeader
		case member.Voter:
			entry.Role = admin.RoleVoter
		}
		if i := slices.IndexFunc(nodes, func(n admin.Node) bool { return n.ID == member.Node }); i >= 0 {
			entry.Alive, entry.AppliedIndex = nodes[i].Alive, nodes[i].AppliedIndex
		}
		list.Members = append(list.Members, entry)
	}
	return list, nodes, nil
}

// ChangeMembers implements admin.Service. A node that is to go itself stops
// being ready first.
func (o operator) ChangeMembers(ctx context.Context, c metadata.MembersChange) error {
	if err := o.registry.ChangeMembers(ctx, c); err != nil {
		return err
	}
	if c.Node == o.id && (c.Verb == metadata.MembersRemove || c.Verb == metadata.MembersReplace) {
		o.leaving.Store(true)
	}
	o.recordChange(ctx, metadata.EventMember, fmt.Sprintf("%s (%s)", o.memberReason(c), admin.ActorOf(ctx)))
	return nil
}

// memberReason says for people what an operator decided about the membership.
func (n *Node) memberReason(c metadata.MembersChange) string {
	verb := c.Verb.String()
	if c.Verb == metadata.MembersUnwish {
		verb = "reset" // as partctl says
	}
	reason := verb + " " + n.ref(c.Node).Name
	if !c.By.IsZero() {
		reason += " by " + n.ref(c.By).Name
	}
	if c.Force {
		reason += ", forced"
	}
	return reason
}

// TransferLeadership implements admin.Service.
func (o operator) TransferLeadership(ctx context.Context, to layout.NodeID) (admin.Leadership, error) {
	was, err := o.leadership(ctx)
	if err != nil || was.Leader.ID == to {
		return was, err
	}
	var answer transferAnswer
	if was.Leader.ID == o.id {
		answer, err = o.handleTransfer(ctx, o.id, transferRequest{to})
	} else {
		answer, err = ask[transferAnswer](ctx, o.Node, was.Leader.ID, serviceLead, transferRequest{to})
	}
	switch {
	case err != nil && !o.registry.Knows(metadata.Version5):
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
	o.recordChange(ctx, metadata.EventMember, fmt.Sprintf("transfer leadership from %s to %s (%s)", was.Leader.Name, is.Leader.Name, admin.ActorOf(ctx)))
	return is, nil
}

// leadership returns who leads, after a read that a leader has confirmed.
func (n *Node) leadership(ctx context.Context) (admin.Leadership, error) {
	if _, err := n.registry.Topology(ctx); err != nil {
		return admin.Leadership{}, err
	}
	s := n.registry.Status()
	if s.Leader.IsZero() {
		return admin.Leadership{}, fmt.Errorf("%w: no leader is known", admin.ErrUnavailable)
	}
	return admin.Leadership{Leader: n.ref(s.Leader), Term: s.Term}, nil
}

// transferRequest asks the leader to hand over.
type transferRequest struct {
	To layout.NodeID `json:"to,omitzero"`
}

type transferAnswer struct {
	Refusal string `json:"refusal,omitempty"`
}

func (n *Node) handleTransfer(ctx context.Context, _ layout.NodeID, req transferRequest) (transferAnswer, error) {
	if !n.isOpen() {
		return transferAnswer{}, errStarting
	}
	err := n.registry.HandOverTo(ctx, req.To)
	if !errors.Is(err, metadata.ErrCannotLead) {
		return transferAnswer{}, err
	}
	who := "another node"
	if !req.To.IsZero() {
		who = n.ref(req.To).Name
	}
	return transferAnswer{Refusal: who + " " + err.Error()}, nil
}
