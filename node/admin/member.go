package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// MemberList is the membership of the registry.
type MemberList struct {
	// Version identifies this membership. A change includes it, and is refused if the membership has changed since.
	Version uint64 `json:"version"`
	// Settled is false while a change is still under way.
	Settled bool     `json:"settled"`
	Members []Member `json:"members"` // in the order they joined
	// Removed are nodes that operators removed. They may not become members
	// again unless that is taken back.
	Removed []NodeRef `json:"removed" nullable:"true"`
}

// Member is one member of the registry.
type Member struct {
	NodeRef
	Role         Role    `json:"role"`
	Wish         string  `json:"wish"` // the desired role that an operator set: "none", "vote", "no-vote" or "gone"
	Alive        bool    `json:"alive"`
	AppliedIndex *uint64 `json:"applied_index"` // null if the node could not be asked
	// Successor is as in Node.
	Successor layout.NodeID `json:"successor,omitzero"`
}

// The routes of the registry's members.
var (
	ListMembers        = shows[None, MemberList]("GET /v1/members")
	ChangeMembers      = changes[MembersQuery, None]("POST /v1/members", NoEvent, "change members", "verb", "node", "by", "force")
	TransferLeadership = changes[layout.NodeID, Leadership]("POST /v1/leader", NoEvent, "transfer leadership", "node").parameter("node,omitzero")
)

// MembersQuery is a change of the membership.
type MembersQuery struct {
	Verb    string        `query:"verb,required"`
	Node    layout.NodeID `query:"node,required"`
	By      layout.NodeID `query:"by,omitzero,orempty"`
	Version uint64        `query:"version,required"`
	Force   bool          `query:"force,required"`
}

// Members lists the members of the registry.
func (c *Client) Members(ctx context.Context) (MemberList, error) {
	return ListMembers.Call(ctx, c, None{})
}

// ChangeMembers records a decision about the membership.
func (c *Client) ChangeMembers(ctx context.Context, change metadata.MembersChange) error {
	return ChangeMembers.do(ctx, c, MembersQuery{change.Verb.String(), change.Node, change.By, change.Version, change.Force})
}

// membersVerbs are the verbs by their names on the wire.
var membersVerbs = []metadata.MembersVerb{
	metadata.MembersPromote, metadata.MembersDemote, metadata.MembersRemove, metadata.MembersReplace, metadata.MembersReset,
}

// Leadership says who leads the registry.
type Leadership struct {
	Leader NodeRef `json:"leader"`
	Term   uint64  `json:"term"`
}

// TransferLeadership makes the given voter the leader, or any other voter if to is zero.
func (c *Client) TransferLeadership(ctx context.Context, to layout.NodeID) (Leadership, error) {
	return TransferLeadership.Call(ctx, c, to)
}

// Change returns the change that a request asks for.
func (q MembersQuery) Change() (metadata.MembersChange, error) {
	i := slices.IndexFunc(membersVerbs, func(m metadata.MembersVerb) bool { return m.String() == q.Verb })
	if i < 0 {
		return metadata.MembersChange{}, fmt.Errorf("%w: unknown verb %q", ErrInvalid, q.Verb)
	}
	return metadata.MembersChange{Verb: membersVerbs[i], Node: q.Node, By: q.By, Version: q.Version, Force: q.Force}, nil
}
