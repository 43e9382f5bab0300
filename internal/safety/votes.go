package safety

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// This file chooses the voters. The leader asks for the next step after every step, and keeps no plan. A change that one
// leader began is therefore finished or undone by the next. See DESIGN.md, "Choosing voters".

// StepKind is a kind of change to the Raft configuration.
type StepKind uint8

// The values of StepKind.
const (
	NoStep StepKind = iota
	StepPromote
	StepDemote
	StepRemove
	StepHandOver // transfer leadership to the member, so that the leader can be demoted
)

func (k StepKind) String() string {
	return [...]string{"none", "promote", "demote", "remove", "hand over"}[min(k, StepHandOver)]
}

// Step is one step towards the target set of voters.
type Step struct {
	Kind StepKind
	At   int // the position of the member
}

// VotersFor returns the target number of voters, given the number of members that may vote. The number is odd, because an
// even number tolerates no more failures than the odd number below it. It is at most five, because every voter adds to the
// cost of a commit.
func VotersFor(members int) int {
	switch {
	case members >= 5:
		return 5
	case members >= 3:
		return 3
	}
	return 1
}

// target returns how many voters there should be. Five shrink to three once the other members are lost, because three
// working voters of five tolerate no failure. Three never shrink.
func (ms Members) target() int {
	members := ms.count(Member.mayVote)
	remaining := ms.count(func(m Member) bool { return m.mayVote() && (!m.lost() || !m.LongOffline) })
	if remaining <= 3 {
		return min(VotersFor(members), 3)
	}
	return VotersFor(members)
}

// NextStep returns the leader's next step. Its kind is NoStep if none is needed, or if the needed ones must wait.
//
// No step costs the quorum. None makes an announced stop unsafe or stops uploads either, unless it is the only way to take the
// vote from a member as an operator has forced.
func (ms Members) NextStep(leader layout.NodeID) Step {
	step := ms.nextVoteStep(leader, ms.noWorse)
	if step.Kind == NoStep && slices.ContainsFunc(ms, func(m Member) bool { return m.Voter && !m.mayVote() }) {
		step = ms.nextVoteStep(leader, func(after Members) bool { return after.Quorum().Holds() })
	}
	if i := slices.IndexFunc(ms, func(m Member) bool { return m.Role == RoleGone && !m.Voter }); step.Kind == NoStep && i >= 0 {
		return Step{StepRemove, i}
	}
	return step
}

func (ms Members) noWorse(after Members) bool {
	return after.Quorum().Holds() && !ms.breaksStop(after) && (after.Quorum().MayGrow() || !ms.Quorum().MayGrow())
}

// nextVoteStep returns the first step whose result is acceptable. Promotions come before demotions, and voters that do not work
// are demoted first, so that each step keeps the largest possible majority. The leader is demoted last.
func (ms Members) nextVoteStep(leader layout.NodeID, accepts func(Members) bool) Step {
	wanted := ms.wanted(leader)
	for i, m := range ms {
		if step := (Step{StepPromote, i}); wanted[i] && !m.Voter && accepts(ms.after(step)) {
			return step
		}
	}
	if ms.replacementCatchingUp() {
		return Step{}
	}
	for _, i := range ms.inOrder(func(m Member) int { return rank(!m.Works(), m.InMaintenance, m.ID != leader) }) {
		switch step := (Step{StepDemote, i}); {
		case !ms[i].Voter || wanted[i] || !accepts(ms.after(step)):
		case ms[i].ID != leader:
			return step
		case ms.nextLeader(wanted) >= 0:
			return Step{StepHandOver, ms.nextLeader(wanted)}
		}
	}
	return Step{}
}

// after returns the members as they are after a step.
func (ms Members) after(s Step) Members {
	ms = slices.Clone(ms)
	switch s.Kind {
	case StepPromote, StepDemote:
		ms[s.At].Voter = s.Kind == StepPromote
	case StepRemove:
		return slices.Delete(ms, s.At, s.At+1)
	}
	return ms
}

// course returns the members as they are now, and after each of the leader's steps.
func (ms Members) course(leader layout.NodeID) []Members {
	states := []Members{ms}
	for range 4 * len(ms) { // each member takes part in at most one step of each kind
		step := ms.NextStep(leader)
		switch step.Kind {
		case NoStep:
			return states
		case StepHandOver:
			leader = ms[step.At].ID
		}
		ms = ms.after(step)
		states = append(states, ms)
	}
	return states
}

// replacementCatchingUp reports whether demotions must wait for a new voter. That is so if a non-voter that may vote is
// still catching up, and a demotion would leave fewer voters than the target.
func (ms Members) replacementCatchingUp() bool {
	return slices.ContainsFunc(ms, Member.isCatchingUp) && ms.Quorum().voters <= ms.target()
}

func (m Member) isCatchingUp() bool { return m.mayVote() && !m.Voter && m.Works() && !m.CaughtUp }

// isCandidate reports whether the member can keep or take a vote.
func (m Member) isCandidate() bool { return m.mayVote() && (m.Voter || m.CaughtUp && m.Works()) }

// dependable reports whether the member is expected to work. A drained node that is offline may only be restarting.
func (m Member) dependable() bool {
	return (m.Works() || m.Duty == Draining && !m.Online) && !m.InMaintenance
}

// wanted reports for each member whether it should be a voter.
func (ms Members) wanted(leader layout.NodeID) []bool {
	target, able := ms.target(), ms.count(Member.isCandidate)
	votes := min(target, able-(able+1)%2)
	// Neither of two voters can continue alone, so a single voter gets a second only while a third is catching up.
	if able == 2 && target > 2 && (!ms.Quorum().Single() || slices.ContainsFunc(ms, Member.isCatchingUp)) {
		votes = 2
	}
	wanted := make([]bool, len(ms))
	for _, i := range ms.inOrder(func(m Member) int { return m.claim(leader) }) {
		if votes > 0 && ms[i].isCandidate() {
			wanted[i] = true
			votes--
		}
	}
	return wanted
}

// claim ranks the member's claim to a vote. The lowest value is the strongest.
func (m Member) claim(leader layout.NodeID) int {
	stays := m.Voter || !m.InMaintenance // a stop was judged with the votes that there were
	return rank(m.Role == RoleVote && !m.lost(), stays && m.Duty == InService, m.Voter && m.dependable(), stays && !m.lost(),
		m.Voter, m.Works(), !m.LowSpace, m.ID == leader)
}

// inOrder returns the positions of the members, sorted by key. Members with equal keys stay in order.
func (ms Members) inOrder(key func(Member) int) []int {
	order := make([]int, len(ms))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(key(ms[a]), key(ms[b])) })
	return order
}

// rank returns a sort key in which true sorts before false. The first property is the most significant.
func rank(properties ...bool) (key int) {
	for _, has := range properties {
		key *= 2
		if !has {
			key++
		}
	}
	return key
}

// NextLeader returns the position of the voter that should take over from the leader, or -1 if there is none.
func (ms Members) NextLeader(leader layout.NodeID) int {
	others := make([]bool, len(ms))
	for i, m := range ms {
		others[i] = m.ID != leader
	}
	return ms.nextLeader(others)
}

// nextLeader chooses, among the allowed voters that can lead, the one with the highest applied index.
func (ms Members) nextLeader(allowed []bool) int {
	best := -1
	for i, m := range ms {
		if m.Voter && allowed[i] && m.Works() && !m.CannotLead && (best < 0 || m.Applied > ms[best].Applied) {
			best = i
		}
	}
	return best
}

// Settled reports whether the number of voters is odd, and the members have their roles as far as possible. It uses only
// the facts that the registry stores.
//
// The target can fall below the number of members with RoleVote. The surplus ones remain non-voters, which is no unmet role.
func (ms Members) Settled() bool {
	if slices.ContainsFunc(ms, func(m Member) bool { return m.Role == RoleGone || m.Role == RoleNoVote && m.Voter }) {
		return false
	}
	waits := slices.ContainsFunc(ms, func(m Member) bool { return m.Role == RoleVote && !m.Voter && m.Duty != GivenUp })
	chosen := ms.count(func(m Member) bool { return m.Role == RoleVote && m.Voter })
	return ms.Quorum().voters%2 == 1 && (!waits || chosen >= ms.target())
}

// PendingVoters returns the members whose promotion will add to the number of voters.
func (ms Members) PendingVoters() (pending []layout.NodeID) {
	demoted := 0
	for i, wanted := range ms.wanted(layout.NodeID{}) {
		switch m := ms[i]; {
		case wanted && !m.Voter:
			pending = append(pending, m.ID)
		case !wanted && m.Voter:
			demoted++
		}
	}
	if len(pending) <= demoted {
		return nil
	}
	return pending
}
