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
	m, err := o.members(ctx)
	if err != nil {
		return admin.MemberList{}, err
	}
	nodes, err := o.Nodes(ctx)
	if err != nil {
		return admin.MemberList{}, err
	}
	return o.memberList(m, nodes), nil
}

// memberList says of members what is known of them as nodes.
func (n *Node) memberList(m metadata.Members, nodes []admin.Node) admin.MemberList {
	list := admin.MemberList{Version: m.Version, Settled: m.Settled, Removed: []admin.NodeRef{}}
	for _, node := range m.Removed {
		list.Removed = append(list.Removed, n.ref(node))
	}
	leader := n.registry.Status().Leader
	for _, member := range m.Members {
		entry := admin.Member{NodeRef: n.ref(member.Node), Role: admin.RoleNonvoter, Wish: member.Wish.String()}
		switch {
		case member.Node == leader:
			entry.Role = admin.RoleLeader
		case member.Voter:
			entry.Role = admin.RoleVoter
		}
		if i := slices.IndexFunc(nodes, func(o admin.Node) bool { return o.ID == member.Node }); i >= 0 {
			entry.Alive, entry.AppliedIndex = nodes[i].Alive, nodes[i].AppliedIndex
		}
		list.Members = append(list.Members, entry)
	}
	return list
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
