package metadata

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MembersVerb is the kind of membership change that an operator requests.
type MembersVerb = safety.Verb

// The values of MembersVerb.
const (
	MembersPromote = safety.Promote
	MembersDemote  = safety.Demote
	MembersRemove  = safety.Remove
	MembersReplace = safety.Replace
	MembersReset   = safety.Reset
)

// MembersChange is an operator's request to change the membership. The registry stores it as a desired role (type
// DesiredRole) for each affected node: voter, non-voter or removed. The leader then changes the Raft configuration to
// match.
type MembersChange struct {
	Verb MembersVerb
	Node layout.NodeID
	By   layout.NodeID // the replacement, for MembersReplace only; zero means any member

	// Version is the Members.Version that the request is based on.
	Version uint64

	// Force makes the leader accept the change even if one more failed voter would then cost the quorum.
	Force bool
}

// Judge returns the roles that record the change, or ErrInvalid or ErrMembersUnsafe if it must be refused.
func (c MembersChange) Judge(members safety.Members, leader layout.NodeID) ([]safety.Assignment, error) {
	change := c.votes()
	v := safety.Judge(safety.Cluster{Members: members, Leader: leader}, change)
	switch {
	case v.Allows(c.Force):
		return change.Simplified(members).Roles(), nil
	case v.Answer == safety.Invalid:
		return nil, fmt.Errorf("%w: %s", ErrInvalid, v.Problem())
	case v.Allows(true) && c.Verb != MembersPromote: // which has no such flag
		return nil, fmt.Errorf("%w: %s; to accept that, add %s", ErrMembersUnsafe, v.Problem(), v.Override)
	}
	return nil, fmt.Errorf("%w: %s", ErrMembersUnsafe, v.Problem())
}

func (c MembersChange) votes() safety.VoteChange {
	return safety.VoteChange{Verb: c.Verb, Node: c.Node, By: c.By}
}

// Members is the membership of the registry at one instant.
type Members struct {
	// Version increases with every change of the desired roles or of the Raft configuration.
	Version uint64
	// Settled is false while the leader still has to change the configuration to match the desired roles. It is
	// also false while the number of voters is even.
	Settled bool
	Members []RaftMember // in the order they joined
	// Removed lists the nodes that were removed and may not rejoin, sorted by ID.
	Removed []layout.NodeID
}

// RaftMember is one member of the registry.
type RaftMember struct {
	Node        layout.NodeID
	Voter       bool
	DesiredRole DesiredRole `json:"Wish"`
}

// FactsOf returns what the registry stores about some members.
func FactsOf(members []RaftMember) safety.Members {
	facts := make(safety.Members, len(members))
	for i, m := range members {
		facts[i] = safety.Member{ID: m.Node, Voter: m.Voter, Role: m.DesiredRole}
	}
	return facts
}

// Members returns the current membership. The read is linearizable.
func (r *Raft) Members(ctx context.Context) (m Members, err error) {
	if err := (replica{r}).Sync(ctx); err != nil {
		return m, err
	}
	return r.LocalMembers()
}

// LocalMembers is like Members, but reads this node's rows, which may lag. It never waits.
func (r *Raft) LocalMembers() (m Members, err error) {
	err = r.view(func(rows pebble.Reader) error {
		m, err = readMembers(rows)
		return err
	})
	top, _ := r.LocalTopology()
	facts, duties := FactsOf(m.Members), topology.NodeDuties(top)
	for i := range facts {
		facts[i].Duty = duties[facts[i].ID]
	}
	m.Settled = facts.Settled()
	return m, err
}

// readServers returns Raft's configuration as last applied.
func readServers(rows pebble.Reader) (raft.Configuration, error) {
	row, err := topology.ServersRow(rows)
	return decodeServers(row), err
}

func decodeServers(row []byte) raft.Configuration {
	if row == nil {
		return raft.Configuration{}
	}
	return raft.DecodeConfiguration(row)
}

func readMembers(rows pebble.Reader) (m Members, err error) {
	c, err := readServers(rows)
	if err != nil {
		return m, err
	}
	roles, err := topology.ReadDesiredRoles(rows)
	if err != nil {
		return m, err
	}
	m.Version = roles.Version
	for _, s := range c.Servers {
		member := RaftMember{Node: codec.NodeOf(s.ID), Voter: s.Suffrage == raft.Voter, DesiredRole: roles.Of[codec.NodeOf(s.ID)]}
		m.Members = append(m.Members, member)
		delete(roles.Of, member.Node)
	}
	for node, role := range roles.Of {
		if role == DesiredGone {
			m.Removed = append(m.Removed, node)
		}
	}
	slices.SortFunc(m.Removed, func(a, b layout.NodeID) int { return bytes.Compare(a[:], b[:]) })
	return m, nil
}

// Bootstrap creates a new registry whose voters are the given nodes, each with its first copy of the registry
// (Generation 1). One of those nodes calls Bootstrap on an empty directory. The others open empty directories and
// wait to be contacted. A repeated call with the same voters has no effect.
func (r *Raft) Bootstrap(voters []layout.NodeID) error {
	var c raft.Configuration
	for _, v := range voters {
		first := codec.Server{Node: v, Generation: 1}
		c.Servers = append(c.Servers, raft.Server{ID: first.ID(), Address: first.Address(), Suffrage: raft.Voter})
	}
	err := r.await(r.ctx, func() raft.Future { return r.raft.BootstrapCluster(c) })
	if errors.Is(err, raft.ErrCantBootstrap) && r.hasServers(voters) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("bootstrap registry: %w", err)
	}
	r.campaignIfOnlyVoter()
	return nil
}

func (r *Raft) hasServers(nodes []layout.NodeID) bool {
	servers := r.servers()
	for _, n := range nodes {
		if !slices.ContainsFunc(servers, func(s raft.Server) bool { return codec.NodeOf(s.ID) == n }) {
			return false
		}
	}
	return len(nodes) > 0
}

// AddMember adds a node as a non-voter, unless it is already a member with the given generation. A node's
// generation rises each time it replaces its copy of the registry, and each generation is a separate Raft server.
// The new member receives a copy of the registry, and the leader promotes it when a voter is needed. AddMember may
// be called on any node.
//
// An earlier generation of the same node is removed first. If a later generation is a member, or the earlier one
// is still running, AddMember returns ErrInvalid. If an operator has removed the node, it returns ErrRemoved.
//
// AddMember returns once the change is committed. Until then, the change may be lost if the leader fails, even if
// the new node has already received it.
func (r *Raft) AddMember(ctx context.Context, node layout.NodeID, generation Generation) error {
	return r.changeMembers(ctx, membersRequest{node: node, generation: generation})
}

// ChangeMembers records an operator's request, and returns without waiting for the membership to change. The
// leader then carries the request out, and Members reports Settled when it is done. ChangeMembers may be called on
// any node.
//
// If several requests have the same MembersChange.Version, one is recorded and the others fail with
// ErrMembersChanged. A request that is refused fails with ErrMembersUnsafe or ErrInvalid.
func (r *Raft) ChangeMembers(ctx context.Context, c MembersChange) error {
	if c.Verb < MembersPromote || c.Verb > MembersReset || c.Node.IsZero() || c.Verb != MembersReplace && !c.By.IsZero() {
		return fmt.Errorf("%w: change of membership %+v", ErrInvalid, c)
	}
	return r.changeMembers(ctx, membersRequest{
		id: layout.NewRequestID(), verb: c.Verb, node: c.Node, by: c.By, version: c.Version, force: c.Force,
	})
}

// changeMembers sends the request to the leader, and retries until the outcome is known or the timeout expires.
func (r *Raft) changeMembers(ctx context.Context, q membersRequest) error {
	ctx, cancel := r.bound(ctx)
	defer cancel()
	for retried := false; ; retried = true {
		var err error
		if r.raft.State() == raft.Leader {
			err = r.decideMembers(ctx, q)
		} else {
			err = r.forwardMembers(q)
		}
		refused := refusedMembers(err) != statusNotLeader
		if refused && retried && q.verb != 0 {
			return r.confirmRefusal(ctx, q.id, err)
		}
		if err == nil || refused {
			return err
		}
		if err := r.pause(ctx, err); err != nil {
			return err
		}
	}
}

// confirmRefusal settles a request whose retry was refused, because an earlier try may still reach the log. It
// proposes a command that always fails, under the same request ID. The state machine keeps the result of whichever
// comes first, so either the earlier try has succeeded, or it no longer can.
func (r *Raft) confirmRefusal(ctx context.Context, id layout.RequestID, refusal error) error {
	_, err := r.propose(ctx, &topology.SetDesiredRoles{Request: id, Version: math.MaxUint64})
	if errors.Is(err, ErrMembersChanged) {
		return refusal
	}
	return err
}

// membersRequest is a request to the leader to change the membership. It holds a MembersChange or, if verb is 0,
// the arguments of AddMember. Other nodes send it as the body of a messageMembers (see wire.go).
type membersRequest struct {
	id      layout.RequestID
	verb    MembersVerb
	node    layout.NodeID
	by      layout.NodeID
	version uint64
	force   bool

	generation Generation // the generation of the node to add
}

func (q *membersRequest) code(c *codec.Coder) {
	c.Fixed(q.id[:])
	c.Byte((*uint8)(&q.verb))
	c.Fixed(q.node[:])
	c.Fixed(q.by[:])
	c.Uint(&q.version)
	c.Bool(&q.force)
	c.Uint32((*uint32)(&q.generation))
}

func (q *membersRequest) change() MembersChange {
	return MembersChange{Verb: q.verb, Node: q.node, By: q.by, Version: q.version, Force: q.force}
}

// membersErrors maps the errors that are not retried to their statuses on the wire.
var membersErrors = []struct {
	status status
	err    error
}{
	{statusRefused, ErrInvalid},
	{statusMembersChanged, ErrMembersChanged},
	{statusMembersUnsafe, ErrMembersUnsafe},
	{statusRemoved, ErrRemoved},
}

// refusedMembers returns the wire status for err. It returns statusNotLeader if the request should be retried.
func refusedMembers(err error) status {
	for _, row := range membersErrors {
		if errors.Is(err, row.err) {
			return row.status
		}
	}
	return statusNotLeader
}

func (r *Raft) forwardMembers(q membersRequest) error {
	leader, ctx, cancel, err := r.otherLeader()
	if err != nil {
		return err
	}
	defer cancel()
	a, err := r.call(ctx, leader, request{kind: messageMembers, members: q}, r.cfg.Peers.Propose)
	for _, row := range membersErrors {
		if a.status == row.status {
			return fmt.Errorf("%w%s", row.err, a.reason)
		}
	}
	return err
}

// answerMembers handles a forwarded request on the leader. If the request is refused, the response carries the
// error's status from membersErrors, and the part of the error text that follows the sentinel error's own text.
// forwardMembers rebuilds the error from the two.
func (r *Raft) answerMembers(ctx context.Context, q membersRequest) response {
	err := r.decideMembers(ctx, q)
	if err == nil {
		return response{}
	}
	a := response{status: refusedMembers(err)}
	for _, row := range membersErrors {
		if row.status == a.status {
			a.reason = reasonAfter(err, row.err)
		}
	}
	return a
}

// reasonAfter returns the text of err after the sentinel's text, or "" if it does not begin with that text.
func reasonAfter(err, sentinel error) string {
	text, begins := err.Error(), sentinel.Error()
	if len(text) <= len(begins) || text[:len(begins)] != begins {
		return ""
	}
	return text[len(begins):min(len(text), len(begins)+maxReasonSize)]
}

// decideMembers validates and carries out a request on the leader. A retry of a request that was already applied
// is not validated again, because the membership may have changed since. The state machine returns the stored
// result instead.
func (r *Raft) decideMembers(ctx context.Context, q membersRequest) error {
	if _, ok := r.leads(); !ok {
		return errNotLeader
	}
	change := q.change()
	assigned := change.votes().Roles()
	var repeated bool
	var roles topology.DesiredRoles
	err := r.view(func(rows pebble.Reader) (err error) {
		repeated, err = topology.Decided(rows, q.id)
		if err == nil {
			roles, err = topology.ReadDesiredRoles(rows)
		}
		return err
	})
	switch {
	case err != nil:
		return err
	case q.verb == 0:
		return r.addServer(ctx, codec.Server{Node: q.node, Generation: q.generation}, roles)
	case !repeated && q.version != roles.Version:
		return ErrMembersChanged
	case !repeated && q.verb == MembersReset && roles.Of[q.node] == DesiredNone:
		return fmt.Errorf("%w: node %s has no desired role to clear", ErrInvalid, q.node)
	case !repeated && q.verb != MembersReset: // clearing a desired role needs no safety check
		servers, err := r.serverStates(ctx)
		if err != nil {
			return err
		}
		if assigned, err = change.Judge(factsOf(servers), r.cfg.Node); err != nil {
			return r.refusal(err, q.version)
		}
	}
	command := &topology.SetDesiredRoles{Request: q.id, Version: q.version}
	for _, a := range assigned {
		command.DesiredRoles = append(command.DesiredRoles, topology.MemberRole{Node: a.Node, DesiredRole: a.Role})
	}
	_, err = r.propose(ctx, command)
	if err == nil && !repeated {
		r.log.Info("changing registry membership at an operator's request", "verb", q.verb.String(), "peer", q.node, "by", q.by, "version", q.version)
	}
	return err
}

// refusal chooses the error to return for a request that MembersChange.Judge has refused with err. `version` is the
// membership version that the request was based on. If the membership has changed since that version, the
// concurrent change may be the cause of err, so refusal returns ErrMembersChanged. Otherwise it returns err.
func (r *Raft) refusal(err error, version uint64) error {
	var now topology.DesiredRoles
	readErr := r.view(func(rows pebble.Reader) (err error) {
		now, err = topology.ReadDesiredRoles(rows)
		return err
	})
	if readErr == nil && now.Version != version {
		return ErrMembersChanged
	}
	return err
}

func (r *Raft) addServer(ctx context.Context, s codec.Server, roles topology.DesiredRoles) error {
	if roles.Of[s.Node] == DesiredGone {
		return ErrRemoved
	}
	minVersion := r.cfg.MinimumVersions.Own()
	if err := r.askNewcomer(ctx, s.Node, minVersion); err != nil {
		return err
	}
	done, err := r.changeServers(ctx)
	if err != nil {
		return err
	}
	defer done()
	if r.space.now() == spaceNone {
		// An earlier try of this request may already have added the member. ErrFull allows for that, because it
		// wraps ErrUnavailable, which means that the outcome is unknown.
		return ErrFull
	}
	if r.cfg.MinimumVersions.Own() != minVersion {
		// This leader's minimum version has risen since the call to askNewcomer, so the node may not support the
		// new one. errNotLeader makes the caller retry, which asks the node again.
		return errNotLeader
	}
	servers := r.servers()
	at := slices.IndexFunc(servers, func(other raft.Server) bool { return codec.NodeOf(other.ID) == s.Node })
	switch {
	case s.Node.IsZero() || s.Generation == 0:
		return fmt.Errorf("%w: no node named", ErrInvalid)
	case at >= 0 && codec.ServerOf(servers[at].ID) == s:
		// The server is already in the latest configuration, but that configuration may not be committed yet. If
		// it is not known to be committed, add the server again, to wait for a commit. Otherwise return, because
		// adding it again would needlessly raise the membership version.
		if committed, err := r.hasCommittedServer(s); committed || err != nil {
			return err
		}
	case at >= 0:
		if err := r.removeEarlier(ctx, s, servers[at]); err != nil {
			return err
		}
	}
	add := func() raft.Future { return r.raft.AddNonvoter(s.ID(), s.Address(), 0, callTimeout) }
	if err := r.await(ctx, add); err != nil {
		return fmt.Errorf("add member %s: %w", s, err)
	}
	r.log.Info("added a registry member", "peer", s.Node, "generation", s.Generation)
	return nil
}

// hasCommittedServer reports whether s is in the configuration that this node has applied.
func (r *Raft) hasCommittedServer(s codec.Server) (found bool, err error) {
	err = r.view(func(rows pebble.Reader) error {
		c, err := readServers(rows)
		found = slices.ContainsFunc(c.Servers, func(other raft.Server) bool { return other.ID == s.ID() })
		return err
	})
	return found, err
}

// removeEarlier removes the server `earlier` from the configuration, so that s, a later generation of the same
// node, can be added. The node has discarded the earlier generation's copy, so that server will never vote again,
// and removing it cannot make a majority harder to reach.
func (r *Raft) removeEarlier(ctx context.Context, s codec.Server, earlier raft.Server) error {
	switch was := codec.ServerOf(earlier.ID); {
	case was.Generation > s.Generation:
		return fmt.Errorf("%w: generation %d of node %s is a member", ErrInvalid, was.Generation, s.Node)
	case was == r.self:
		return fmt.Errorf("%w: generation %d of node %s is the leader", ErrInvalid, was.Generation, s.Node)
	}
	if _, err := r.termRounds(codec.ServerOf(earlier.ID)).join(ctx); err == nil {
		return fmt.Errorf("%w: generation %d of node %s is still running", ErrInvalid, codec.ServerOf(earlier.ID).Generation, s.Node)
	}
	if err := r.await(ctx, func() raft.Future { return r.raft.RemoveServer(earlier.ID, 0, callTimeout) }); err != nil {
		return fmt.Errorf("remove member %s: %w", earlier.ID, err)
	}
	r.log.Info("removed the previous registry copy of a member that is resyncing", "peer", s.Node, "server", earlier.ID)
	return nil
}

// TransferLeadership transfers leadership to the responsive voter with the highest applied index, and retries
// until ctx ends. Call it before a planned stop, so that the cluster pauses for milliseconds instead of an
// election timeout. It does nothing if this node is not the leader or is the only voter.
func (r *Raft) TransferLeadership(ctx context.Context) error {
	for {
		if others, _ := r.otherVoters(); r.raft.State() != raft.Leader || len(others) == 0 {
			return nil
		}
		err := r.handOver(ctx)
		if err == nil {
			return nil
		}
		if err := r.pause(ctx, err); err != nil {
			return fmt.Errorf("transfer leadership: %w", err)
		}
	}
}

// handOver makes one attempt to transfer leadership. It chooses the target itself, because Raft would choose the
// voter to which it has sent the most entries, even if that voter is now offline.
func (r *Raft) handOver(ctx context.Context) error {
	servers, err := r.serverStates(ctx)
	if err != nil {
		return err
	}
	next := factsOf(servers).NextLeader(r.cfg.Node)
	if next < 0 {
		return errNoTransferTarget
	}
	return r.transfer(ctx, servers[next])
}

var errNoTransferTarget = errors.New("no other voter can become the leader now")
