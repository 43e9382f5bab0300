package node

import (
	"context"
	"fmt"
	"slices"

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
