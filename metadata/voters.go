package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
)

// This file decides which members should be voters. Its inputs are the Raft configuration, the state of each
// server, and the desired roles that operators have set (type DesiredRole). The desired role is DesiredVote (voter),
// DesiredNoVote (non-voter), DesiredGone (removed) or DesiredNone (the leader chooses). A member is eligible to vote if its
// desired role is DesiredVote or DesiredNone. The functions in this file have no side effects; voters_reconcile.go
// carries out the decisions.
//
// The leader calls nextStep again after every step and keeps no plan. A change that one leader began is therefore
// finished or undone by the next. See DESIGN.md, "Choosing voters".

// wantVoters returns the target number of voters, given the number of eligible members. The number is odd, because
// an even number of voters tolerates no more failures than the odd number below it. It is at most five, because
// every voter adds to the cost of a commit.
func wantVoters(members int) int {
	switch {
	case members >= 5:
		return 5
	case members >= 3:
		return 3
	}
	return 1
}

// serverState is the leader's view of one server in the Raft configuration. Raft.serverStates collects it by
// sending each server a term request, which returns the server's term and status (see termrequests.go).
type serverState struct {
	server     raft.Server
	node       layout.NodeID
	votes      bool
	role       DesiredRole
	leaving    bool   // the node has drives, but all of them are draining, out or dead
	drained    bool   // the node is leaving, and has a drive that is draining, so it does not count as lost
	responsive bool   // the server responded to the term request
	applied    uint64 // the applied index in the response
	// the server has applied everything that the leader had applied a second or two ago (see leadership.recent)
	caughtUp        bool
	inMaintenance   bool          // the node may stop at any time
	transferBlocked bool          // leadership must not be transferred to the server, for example because a transfer has just failed
	freeSpace       spaceLevel    // the free space for the server's copy of the registry
	latency         time.Duration // the latency of the server's log appends, or 0 if unknown
}

func (s serverState) mayVote() bool { return s.role == DesiredNone || s.role == DesiredVote }

// dependable reports whether the server is expected to be online. A drained node that is offline may only be restarting.
func (s serverState) dependable() bool { return (s.responsive || s.drained) && !s.inMaintenance }

// nextStep returns the next change towards the target set of voters, and the position in servers of the server
// that the change affects. It returns changeNone if no change is needed, or if the needed changes must wait.
//
// Promotions come before demotions, and unresponsive voters are demoted first, so that each step keeps the largest
// possible responsive majority. The leader (self) is demoted last. It must first transfer leadership, so nextStep
// returns changeHandOver with the position of the new leader.
//
// A demotion, or the transfer that precedes it, waits if the responsive voters would no longer be a majority
// afterwards. It also waits if an eligible member is catching up and the demotion would leave fewer voters than
// the target. Promotions and removals are not checked in this way.
func nextStep(servers []serverState, self layout.NodeID) (memberChange, int) {
	wanted := wantedVoters(servers, self)
	for i, s := range servers {
		if wanted[i] && !s.votes {
			return changePromote, i
		}
	}
	for _, i := range inOrder(servers, func(s serverState) int { return rank(!s.responsive, s.node != self) }) {
		if s := servers[i]; !s.votes || wanted[i] {
			continue
		}
		if !majorityWithout(servers, i) || replacementCatchingUp(servers) {
			break
		}
		if servers[i].node != self {
			return changeDemote, i
		}
		if next := transferTarget(servers, wanted); next >= 0 {
			return changeHandOver, next
		}
	}
	for i, s := range servers {
		if s.role == DesiredGone && !s.votes {
			return changeRemove, i
		}
	}
	return changeNone, 0
}

// replacementCatchingUp reports whether demotions must wait for a new voter. That is the case if an eligible
// non-voter is still catching up, and a demotion would leave fewer voters than the target.
func replacementCatchingUp(servers []serverState) bool {
	members, coming := 0, false
	for _, s := range servers {
		if s.mayVote() {
			members++
			coming = coming || !s.votes && s.responsive && !s.caughtUp
		}
	}
	voters, _ := countVotes(servers)
	return coming && voters <= wantVoters(members)
}

// wantedVoters reports for each server whether it should be a voter. The candidates are the eligible servers that
// are voters or have caught up. The number of voters is the target from wantVoters. If there are fewer candidates
// than that, it is the number of candidates, rounded down to an odd number. As an exception, if there are exactly
// two candidates and the target is three or more, both are chosen.
//
// wantedVoters prefers servers with the desired role DesiredVote, then servers that are not leaving (see
// serverState), then current voters. An offline voter therefore keeps its vote until its drives are marked out or
// an operator removes it.
//
// A maintenance was judged safe with the current voters. A node in maintenance therefore does not take the vote of a
// dependable server, and is among the first to lose its own if the number of voters shrinks.
func wantedVoters(servers []serverState, self layout.NodeID) []bool {
	members, able := 0, 0
	for _, s := range servers {
		if s.mayVote() {
			members++
			if s.votes || s.caughtUp {
				able++
			}
		}
	}
	votes := min(wantVoters(members), able-(able+1)%2)
	if able == 2 && wantVoters(members) > 2 {
		// use both until a third server has caught up, because a single voter commits entries that are on only one
		// drive
		votes = 2
	}
	wanted := make([]bool, len(servers))
	order := inOrder(servers, func(s serverState) int {
		stays := !s.leaving && (s.votes || !s.inMaintenance)
		return rank(s.role == DesiredVote, stays, s.votes && s.dependable(), !s.leaving, s.votes, s.node == self, s.responsive)
	})
	for _, i := range order {
		if s := servers[i]; votes > 0 && s.mayVote() && (s.votes || s.caughtUp) {
			wanted[i] = true
			votes--
		}
	}
	return wanted
}

// inOrder returns the indexes of servers, sorted by key. Servers with equal keys stay in the order in which they
// joined.
func inOrder(servers []serverState, key func(serverState) int) []int {
	order := make([]int, len(servers))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(key(servers[a]), key(servers[b])) })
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

// majorityWithout reports whether the responsive voters would still be a majority after servers[voter] is demoted.
func majorityWithout(servers []serverState, voter int) bool {
	voters, answering := countVotes(servers)
	if servers[voter].responsive {
		answering--
	}
	return answering > (voters-1)/2
}

func countVotes(servers []serverState) (voters, answering int) {
	for _, s := range servers {
		if s.votes {
			voters++
			if s.responsive {
				answering++
			}
		}
	}
	return voters, answering
}

// survivesMaintenance reports whether the voters keep a majority while all nodes in maintenance are stopped.
func survivesMaintenance(servers []serverState) bool {
	voters, _ := countVotes(servers)
	_, left := countVotes(slices.DeleteFunc(slices.Clone(servers), func(s serverState) bool { return s.inMaintenance }))
	return left > voters/2
}

// transferTarget returns the position of the voter that should receive leadership, or -1 if there is none. It
// considers each responsive voter servers[i] for which wanted[i] is true and transferBlocked is false, and chooses
// the one with the highest applied index.
func transferTarget(servers []serverState, wanted []bool) int {
	best := -1
	for i, s := range servers {
		if s.votes && wanted[i] && s.responsive && !s.transferBlocked && (best < 0 || s.applied > servers[best].applied) {
			best = i
		}
	}
	return best
}

// simulateSteps applies all steps of nextStep to a copy of servers and returns the result.
func simulateSteps(servers []serverState, self layout.NodeID) []serverState {
	servers = slices.Clone(servers)
	for {
		change, i := nextStep(servers, self)
		switch change {
		case changePromote:
			servers[i].votes = true
		case changeDemote:
			servers[i].votes = false
		case changeRemove:
			servers = slices.Delete(servers, i, i+1)
		case changeHandOver:
			self = servers[i].node
		default:
			return servers
		}
	}
}

// validateChange simulates an operator's change. It returns ErrInvalid or ErrMembersUnsafe if the change cannot be
// carried out, or would leave too few voters.
func validateChange(servers []serverState, self layout.NodeID, c MembersChange) error {
	at := func(n layout.NodeID) int {
		return slices.IndexFunc(servers, func(s serverState) bool { return s.node == n })
	}
	takes := c.takesOver()
	for _, n := range []layout.NodeID{c.Node, takes} {
		if !n.IsZero() && at(n) < 0 {
			return fmt.Errorf("%w: node %s is not a member", ErrInvalid, n)
		}
	}
	if i := at(takes); i >= 0 && !servers[i].votes && !servers[i].caughtUp {
		return fmt.Errorf("%w: node %s has not caught up", ErrMembersUnsafe, takes)
	}
	if i := at(takes); i >= 0 && c.Verb == MembersReplace && (servers[i].votes || takes == c.Node) {
		return fmt.Errorf("%w: node %s is already a voter", ErrInvalid, takes)
	}
	changed := slices.Clone(servers)
	for _, w := range c.roles() {
		changed[at(w.Node)].role = w.DesiredRole
	}
	return validateOutcome(servers, simulateSteps(changed, self), c)
}

func validateOutcome(before, after []serverState, c MembersChange) error {
	votes := func(n layout.NodeID) bool {
		return slices.ContainsFunc(after, func(s serverState) bool { return s.node == n && s.votes })
	}
	had, answered := countVotes(before)
	left, answering := countVotes(after)
	switch takes := c.takesOver(); {
	case !takes.IsZero() && !votes(takes):
		return fmt.Errorf("%w: all %d voters were chosen by an operator; demote one first", ErrMembersUnsafe, left)
	case !c.Force && answering > left/2 && survivesMaintenance(before) && !survivesMaintenance(after):
		return fmt.Errorf("%w: the quorum would depend on a node in maintenance; end the maintenance first", ErrMembersUnsafe)
	case c.Verb == MembersPromote:
		return nil
	case votes(c.Node) && replacementCatchingUp(after):
		return fmt.Errorf("%w: the member that would replace node %s as a voter has not caught up yet; try again later", ErrMembersUnsafe, c.Node)
	case votes(c.Node):
		return fmt.Errorf("%w: without node %s, too few voters are online for a majority; start the offline voters first", ErrMembersUnsafe, c.Node)
	case c.Verb == MembersReplace && left < had:
		return fmt.Errorf("%w: no non-voter has caught up; try again later, or add a node", ErrMembersUnsafe)
	case c.Force:
		return nil
	case left < had && left < 3:
		return fmt.Errorf("%w: it would leave %d of %d voters, too few to survive a node failure", ErrMembersUnsafe, left, had)
	case answering-left/2 <= 1 && answering-left/2 < answered-had/2:
		return fmt.Errorf("%w: of the %d remaining voters only %d are online, so one more failure would lose the quorum", ErrMembersUnsafe, left, answering)
	}
	return nil
}
