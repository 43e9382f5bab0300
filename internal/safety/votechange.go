package safety

import (
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// Verb is the kind of a VoteChange.
type Verb uint8

// The values of Verb. They are part of the peer protocol.
const (
	Promote Verb = 1 // Node becomes a voter
	Demote  Verb = 2 // Node becomes a non-voter and is not promoted automatically
	Remove  Verb = 3 // Node is removed and may not rejoin
	Replace Verb = 4 // Node is removed, and By becomes a voter; if By is zero, the leader chooses a member that has caught up
	Reset   Verb = 5 // the leader chooses the role of Node again; a removed node may then rejoin
)

func (v Verb) String() string {
	return [...]string{"none", "promote", "demote", "remove", "replace", "unwish"}[min(v, Reset)]
}

// VoteChange is an operator's change to the members of the registry. It needs Cluster.Members and Cluster.Leader.
type VoteChange struct {
	Verb     Verb
	Node, By layout.NodeID
}

// Assignment gives a member a role.
type Assignment struct {
	Node layout.NodeID
	Role Role
}

// Roles returns the roles that record the change.
func (x VoteChange) Roles() []Assignment {
	switch {
	case x.Verb == Promote:
		return []Assignment{{x.Node, RoleVote}}
	case x.Verb == Demote:
		return []Assignment{{x.Node, RoleNoVote}}
	case x.Verb == Reset:
		return []Assignment{{x.Node, RoleNone}}
	case x.Verb == Replace && !x.By.IsZero():
		return []Assignment{{x.By, RoleVote}, {x.Node, RoleGone}}
	}
	return []Assignment{{x.Node, RoleGone}}
}

// Simplified turns a replacement into a removal if there is no vote to pass on. The new node may have got one when it
// joined, or the old one may be the third member of a cluster of two.
func (x VoteChange) Simplified(ms Members) VoteChange {
	if x.Verb == Replace && (ms.Votes(x.By) || !ms.Votes(x.Node) && len(ms) == 3) {
		return VoteChange{Verb: Remove, Node: x.Node}
	}
	return x
}

// takesOver returns the node that must be a voter after the change, or zero.
func (x VoteChange) takesOver() layout.NodeID {
	if x.Verb == Promote {
		return x.Node
	}
	return x.By
}

func invalid(format string, args ...any) Verdict {
	return Verdict{Answer: Invalid, Reasons: []string{fmt.Sprintf(format, args...)}}
}

func (x VoteChange) judge(c Cluster) Verdict {
	if x.Verb == Reset { // only the leader's own steps follow
		return Verdict{}
	}
	ms := c.Members
	for _, id := range []layout.NodeID{x.Node, x.By} {
		if !id.IsZero() && ms.index(id) < 0 {
			return invalid("node %s is not a member", id)
		}
	}
	if x.By == x.Node {
		return invalid("a node cannot replace itself")
	}
	x = x.Simplified(ms)
	if i := ms.index(x.takesOver()); i >= 0 {
		switch m := ms[i]; {
		case !m.Voter && m.Fault == CannotWrite:
			return refuse(NoOverride, "the registry cannot be written to disk on: %s", m.name())
		case !m.Voter && !m.CaughtUp:
			return refuse(NoOverride, "node %s has not caught up", m.name())
		}
	}
	changed := slices.Clone(ms)
	for _, a := range x.Roles() {
		changed[ms.index(a.Node)].Role = a.Role
	}
	course := changed.course(c.Leader)
	if v := x.judgeOutcome(ms, course[len(course)-1]); v.Answer != Safe {
		return v
	}
	return x.judgeRisk(ms, course)
}

// judgeOutcome refuses a change that the leader would not carry out.
func (x VoteChange) judgeOutcome(before, after Members) Verdict {
	name, had, left := before[before.index(x.Node)].name(), before.Quorum().voters, after.Quorum().voters
	switch takes := x.takesOver(); {
	case !takes.IsZero() && !after.Votes(takes) && after.count(func(m Member) bool { return m.Voter && m.Role == RoleVote }) < left:
		return refuse(NoOverride, "the registry would depend on a node that is in maintenance, offline or low on disk space")
	case !takes.IsZero() && !after.Votes(takes):
		return refuse(NoOverride, "all %d voters were chosen by an operator; demote one first", left)
	case x.Verb == Promote:
	case after.Votes(x.Node) && after.replacementCatchingUp():
		return refuse(NoOverride, "the member that would replace node %s as a voter has not caught up yet; try again later", name)
	case after.Votes(x.Node):
		return refuse(NoOverride, "without node %s, too few voters work for a majority%s", name, before.describeFailed())
	case x.Verb == Replace && left < had:
		return refuse(NoOverride, "no non-voter has caught up; try again later, or add a node")
	}
	return Verdict{}
}

// judgeRisk refuses a change that leaves the registry more exposed.
func (x VoteChange) judgeRisk(before Members, course []Members) Verdict {
	after := course[len(course)-1]
	had, left := before.Quorum(), after.Quorum()
	switch {
	case slices.ContainsFunc(course, before.breaksStop):
		return refuse(Force, "the registry would depend on a node in maintenance; end the maintenance first")
	case had.MayGrow() && slices.ContainsFunc(course, func(ms Members) bool { return !ms.Quorum().MayGrow() }):
		return refuse(Force, "too many of the voters would be low on disk space for the registry, so uploads would be refused")
	case left.voters < had.voters && !left.Redundant() && (had.Redundant() || before.Votes(x.Node)):
		return refuse(Force, "it would leave %d of %d voters, too few to survive a node failure", left.voters, had.voters)
	case left.spare() <= 0 && (left.spare() < had.spare() || had.Redundant() && left.working < had.working):
		return refuse(Force, "of the %d remaining voters only %d can vote, so one more failure would lose the quorum%s",
			left.voters, left.working, before.describeFailed())
	}
	return Verdict{}
}

// describeFailed names the voters that do not work, as the end of a reason.
func (ms Members) describeFailed() string {
	var names []string
	for _, m := range ms {
		if m.Voter && !m.Works() {
			names = append(names, m.name())
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; these voters are offline or cannot write to disk: " + strings.Join(names, ", ")
}
