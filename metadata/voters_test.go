package metadata

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// serverKinds are the states that a member can be in, apart from its desired role and its vote: offline, lagging
// and caught up.
var serverKinds = []serverState{
	{},
	{responsive: true},
	{responsive: true, caughtUp: true, applied: 9},
}

// eachConfiguration calls f with every combination of a leader and up to others other members in which the
// responsive voters are a majority. For configurations with up to others-2 other members, it also varies which
// members are leaving.
func eachConfiguration(others int, f func(servers []serverState)) {
	configurations(others, serverKinds, f)
	kinds := slices.Clone(serverKinds)
	for _, s := range serverKinds {
		s.leaving = true
		kinds = append(kinds, s)
	}
	configurations(others-2, kinds, f)
}

func configurations(others int, kinds []serverState, f func(servers []serverState)) {
	var all []serverState
	for _, s := range kinds {
		for role := range DesiredGone + 1 {
			for _, votes := range []bool{false, true} {
				s.role, s.votes = role, votes
				all = append(all, s)
			}
		}
	}
	var build func(servers []serverState, from int)
	build = func(servers []serverState, from int) {
		if voters, answering := countVotes(servers); answering > voters/2 {
			numbered := slices.Clone(servers)
			for i := range numbered {
				numbered[i].node = testNodeID(byte(i + 1))
				numbered[i].server = raft.Server{ID: codec.Server{Node: numbered[i].node, Generation: 1}.ID()}
			}
			f(numbered)
		}
		if len(servers) > others {
			return
		}
		for i := from; i < len(all); i++ {
			build(append(slices.Clone(servers), all[i]), i)
		}
	}
	for role := range DesiredGone + 1 {
		leader := serverState{votes: true, role: role, responsive: true, caughtUp: true, applied: 10}
		build([]serverState{leader}, 0)
		if kinds[len(kinds)-1].leaving {
			leader.leaving = true
			build([]serverState{leader}, 0)
		}
	}
}

func describe(servers []serverState) string {
	var b strings.Builder
	for _, s := range servers {
		fmt.Fprintf(&b, "[%x votes=%t role=%s leaving=%t responsive=%t caughtUp=%t] ", s.node[0], s.votes, s.role, s.leaving, s.responsive, s.caughtUp)
	}
	return b.String()
}

// The test starts from every combination of member states, which includes every state in which a leader can fail
// during a change. The steps must terminate, and the responsive voters must be a majority after each step. An even
// number of voters may remain only if one more demotion would lose that majority.
func TestEveryStepKeepsAMajorityAndLeadsToAnOddNumber(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	const others = 5
	checked := 0
	eachConfiguration(others, func(start []serverState) {
		checked++
		servers, self := slices.Clone(start), start[0].node
		for range 4 * len(start) {
			change, i := nextStep(servers, self)
			switch change {
			case changeNone:
				if replacementCatchingUp(servers) {
					for i := range servers {
						servers[i].caughtUp = servers[i].caughtUp || servers[i].responsive
					}
					continue
				}
				checkFinalState(t, start, servers)
				return
			case changePromote:
				if servers[i].votes || !servers[i].caughtUp || !servers[i].mayVote() {
					t.Fatalf("%s: promotes member %d of %s", describe(start), i, describe(servers))
				}
				servers[i].votes = true
			case changeDemote:
				if servers[i].node == self {
					t.Fatalf("%s: the leader takes its own vote", describe(start))
				}
				servers[i].votes = false
			case changeRemove:
				if servers[i].votes || servers[i].role != DesiredGone {
					t.Fatalf("%s: removes member %d of %s", describe(start), i, describe(servers))
				}
				servers = slices.Delete(servers, i, i+1)
			case changeHandOver:
				if !servers[i].votes || !servers[i].responsive || servers[i].node == self {
					t.Fatalf("%s: hands over to member %d of %s", describe(start), i, describe(servers))
				}
				self = servers[i].node
			}
			if voters, answering := countVotes(servers); answering <= voters/2 {
				t.Fatalf("%s: %d of %d voters answer after a step: %s", describe(start), answering, voters, describe(servers))
			}
		}
		t.Fatalf("%s: the steps do not end", describe(start))
	})
	t.Logf("%d registries", checked)
}

func checkFinalState(t *testing.T, start, servers []serverState) {
	t.Helper()
	voters, answering := countVotes(servers)
	if voters%2 == 0 && answering > voters/2+1 {
		t.Fatalf("%s: rests at %d voters, %d of which answer: %s", describe(start), voters, answering, describe(servers))
	}
	mayVote := func(s serverState) bool { return s.mayVote() && (s.votes || s.caughtUp) }
	members, able := 0, 0
	for _, s := range servers {
		if s.mayVote() {
			members++
		}
		if mayVote(s) {
			able++
		}
	}
	if members > 2 && able > 1 && voters == 1 {
		t.Fatalf("%s: rests at one voter of %d members: %s", describe(start), members, describe(servers))
	}
	if answering < voters || !slices.ContainsFunc(servers, mayVote) {
		return // a member may have to keep its vote against its desired role
	}
	for _, s := range servers {
		if s.role == DesiredGone || s.votes && s.role == DesiredNoVote {
			t.Fatalf("%s: a desired role is not met: %s", describe(start), describe(servers))
		}
	}
	if able == members && !rolesSatisfied(membersOf(servers)) {
		t.Fatalf("%s: is not settled, although no member is catching up: %s", describe(start), describe(servers))
	}
}

func membersOf(servers []serverState) (members []RaftMember) {
	for _, s := range servers {
		members = append(members, RaftMember{Node: s.node, Voter: s.votes, DesiredRole: s.role})
	}
	return members
}

// A voter is demoted only once its replacement has been promoted, even if the replacement fell behind after the
// request was recorded.
func TestAVoterIsReplacedNotOnlyRemoved(t *testing.T) {
	voter := serverState{votes: true, responsive: true, caughtUp: true, applied: 9}
	gone, spare := voter, serverState{responsive: true}
	gone.role = DesiredGone
	servers := []serverState{voter, voter, gone, spare}
	for i := range servers {
		servers[i].node = testNodeID(byte(i + 1))
	}
	if change, _ := nextStep(servers, servers[0].node); change != changeNone {
		t.Errorf("while the spare member catches up: %s", change)
	}
	servers[3].caughtUp = true
	if change, i := nextStep(servers, servers[0].node); change != changePromote || i != 3 {
		t.Errorf("once it has: %s member %d, want to promote member 3", change, i)
	}
	servers[3].votes = true
	if change, i := nextStep(servers, servers[0].node); change != changeDemote || i != 2 {
		t.Errorf("once it votes: %s member %d, want to demote member 2", change, i)
	}
}

// An offline voter keeps its vote unless an operator sets a desired role or its node is leaving.
func TestAnOfflineVoterKeepsItsVote(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	const others = 5
	eachConfiguration(others, func(start []serverState) {
		voters, _ := countVotes(start)
		requested := slices.ContainsFunc(start, func(s serverState) bool { return s.role != DesiredNone || s.leaving })
		if requested || voters%2 == 0 || voters > wantVoters(len(start)) {
			return
		}
		for _, s := range simulateSteps(start, start[0].node) {
			at := slices.IndexFunc(start, func(o serverState) bool { return o.node == s.node })
			if start[at].votes && !s.votes {
				t.Fatalf("%s: member %x lost its vote", describe(start), s.node[0])
			}
		}
	})
}

// The vote of a leaving member, whose drives are all draining or out, moves to a member that stays and has caught
// up. That holds whether the leaving member is online, offline or the leader.
func TestVotesLeaveWithTheirNodes(t *testing.T) {
	for _, tc := range []struct {
		members string
		leaves  []int // the positions of the leaving members, counted from 1
		want    []int // the positions of the voters afterwards
	}{
		{"VVVVVN", []int{2}, []int{1, 3, 4, 5, 6}},
		{"VVVVvN", []int{5}, []int{1, 2, 3, 4, 6}},
		{"VVVVVN", []int{1}, []int{2, 3, 4, 5, 6}},
		{"VVVvvNN", []int{4, 5}, []int{1, 2, 3, 6, 7}},
		{"VVVVVNN", []int{5, 6}, []int{1, 2, 3, 4, 7}},
		{"VVVVVL", []int{5}, []int{1, 2, 3, 4, 5}},   // the only non-voter has not caught up
		{"VVVVVn", []int{5}, []int{1, 2, 3, 4, 5}},   // the only non-voter is offline
		{"VVVvv", []int{4, 5}, []int{1, 2, 3, 4, 5}}, // there is no replacement, and the number of voters does not shrink
		{"VVVVVN", []int{6}, []int{1, 2, 3, 4, 5}},
	} {
		servers := parseServers(tc.members)
		for _, i := range tc.leaves {
			servers[i-1].leaving = true
		}
		var got []int
		for i, s := range simulateSteps(servers, servers[0].node) {
			if s.votes {
				got = append(got, i+1)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s, %v leave: voters %v, want %v", tc.members, tc.leaves, got, tc.want)
		}
	}
}

func TestVotesDoNotMakeAMaintenanceUnsafe(t *testing.T) {
	for name, tc := range map[string]struct {
		members     string
		maintenance []int // the positions of the members in maintenance, counted from 1
		leaving     int
		want        []int // the positions of the voters afterwards
	}{
		"a leaving voter waits":         {"VVVN", []int{2, 4}, 3, []int{1, 2, 3}},
		"a leaving leader waits":        {"VVVN", []int{2, 4}, 1, []int{1, 2, 3}},
		"another member takes the vote": {"VVVVVNN", []int{6}, 3, []int{1, 2, 4, 5, 7}},
		"a lost voter is replaced":      {"VVvN", []int{4}, 3, []int{1, 2, 4}},
		"a voter keeps its vote":        {"VVVN", []int{2}, 0, []int{1, 2, 3}},
		"fewer voters are needed":       {"VVVV", []int{1, 2}, 0, []int{1, 3, 4}},
	} {
		servers := parseServers(tc.members)
		for i := range servers {
			servers[i].leaving = i+1 == tc.leaving
			servers[i].inMaintenance = slices.Contains(tc.maintenance, i+1)
		}
		var got []int
		for i, s := range simulateSteps(servers, servers[0].node) {
			if s.votes {
				got = append(got, i+1)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: voters %v, want %v", name, got, tc.want)
		}
	}
}

func TestAChangeThatMakesAMaintenanceUnsafeNeedsForce(t *testing.T) {
	for _, change := range []MembersChange{
		{Verb: MembersRemove, Node: testNodeID(3)},
		{Verb: MembersDemote, Node: testNodeID(3)},
		{Verb: MembersReplace, Node: testNodeID(3), By: testNodeID(4)},
	} {
		servers := parseServers("VVVN")
		servers[3].inMaintenance = true
		if err := validateChange(servers, testNodeID(1), change); err != nil {
			t.Errorf("%s with one node in maintenance: %v", change.Verb, err)
		}
		servers[1].inMaintenance = true
		if err := validateChange(servers, testNodeID(1), change); !errors.Is(err, ErrMembersUnsafe) {
			t.Errorf("%s with two: %v, want ErrMembersUnsafe", change.Verb, err)
		}
		change.Force = true
		if err := validateChange(servers, testNodeID(1), change); err != nil {
			t.Errorf("%s with Force: %v", change.Verb, err)
		}
	}
}

// parseServers builds server states from letters: V is a voter, N a non-voter that has caught up, and L a lagging
// non-voter. Lowercase letters are unresponsive servers. The first server is the leader.
func parseServers(s string) (servers []serverState) {
	for i, c := range s {
		upper := strings.ToUpper(string(c))
		servers = append(servers, serverState{
			node: testNodeID(byte(i + 1)), votes: upper == "V",
			responsive: upper == string(c), caughtUp: upper == string(c) && upper != "L",
		})
	}
	return servers
}

func TestUnsafeDecisionsAreRefused(t *testing.T) {
	node := testNodeID
	tests := []struct {
		name    string
		members string
		change  MembersChange
		want    error
		forced  error // the expected error with Force
	}{
		{"one of five", "VVVVV", MembersChange{Verb: MembersRemove, Node: node(2)}, nil, nil},
		{"the leader of five", "VVVVV", MembersChange{Verb: MembersRemove, Node: node(1)}, nil, nil},
		{"one of three", "VVV", MembersChange{Verb: MembersRemove, Node: node(2)}, ErrMembersUnsafe, nil},
		{"one of three, demoted", "VVV", MembersChange{Verb: MembersDemote, Node: node(2)}, ErrMembersUnsafe, nil},
		{"one of three, dead", "VVv", MembersChange{Verb: MembersRemove, Node: node(3)}, ErrMembersUnsafe, nil},
		{"one of three, a fourth ready", "VVVN", MembersChange{Verb: MembersRemove, Node: node(2)}, nil, nil},
		{"the dead one of three, a fourth ready", "VVvN", MembersChange{Verb: MembersRemove, Node: node(3)}, nil, nil},
		{"a live one of three, another dead", "VVvN", MembersChange{Verb: MembersRemove, Node: node(2)}, nil, nil},
		{"a live one of five, two dead", "VVVvv", MembersChange{Verb: MembersRemove, Node: node(2)}, nil, nil},
		{"a live one of five, one dead", "VVVVv", MembersChange{Verb: MembersRemove, Node: node(2)}, nil, nil},
		{"the last one", "V", MembersChange{Verb: MembersRemove, Node: node(1)}, ErrMembersUnsafe, ErrMembersUnsafe},
		{"the only voter, another not ready", "VL", MembersChange{Verb: MembersRemove, Node: node(1)}, ErrMembersUnsafe, ErrMembersUnsafe},
		{"the only voter, another ready", "VN", MembersChange{Verb: MembersRemove, Node: node(1)}, nil, nil},
		{"a member without a vote", "VVVn", MembersChange{Verb: MembersRemove, Node: node(4)}, nil, nil},
		{"a stranger", "VVV", MembersChange{Verb: MembersDemote, Node: node(9)}, ErrInvalid, ErrInvalid},
		{"promote a stranger", "VVV", MembersChange{Verb: MembersPromote, Node: node(9)}, ErrInvalid, ErrInvalid},
		{"promote one that lags", "VVVL", MembersChange{Verb: MembersPromote, Node: node(4)}, ErrMembersUnsafe, ErrMembersUnsafe},
		{"promote one that is offline", "VVVn", MembersChange{Verb: MembersPromote, Node: node(4)}, ErrMembersUnsafe, ErrMembersUnsafe},
		{"promote one in place of another", "VVVN", MembersChange{Verb: MembersPromote, Node: node(4)}, nil, nil},
		{"promote a voter", "VVV", MembersChange{Verb: MembersPromote, Node: node(2)}, nil, nil},
		{"replace by any member that is ready", "VVvN", MembersChange{Verb: MembersReplace, Node: node(3)}, nil, nil},
		{"replace, no member ready", "VVVVvL", MembersChange{Verb: MembersReplace, Node: node(5)}, ErrMembersUnsafe, ErrMembersUnsafe},
		{"replace by one that lags", "VVVL", MembersChange{Verb: MembersReplace, Node: node(2), By: node(4)}, ErrMembersUnsafe, ErrMembersUnsafe},
		{"replace by a voter", "VVVVV", MembersChange{Verb: MembersReplace, Node: node(2), By: node(3)}, ErrInvalid, ErrInvalid},
		{"replace by itself", "VVVN", MembersChange{Verb: MembersReplace, Node: node(4), By: node(4)}, ErrInvalid, ErrInvalid},
		{"replace by a stranger", "VVV", MembersChange{Verb: MembersReplace, Node: node(2), By: node(9)}, ErrInvalid, ErrInvalid},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			servers := parseServers(tc.members)
			if err := validateChange(servers, node(1), tc.change); !errors.Is(err, tc.want) {
				t.Errorf("validateChange = %v, want %v", err, tc.want)
			}
			tc.change.Force = true
			if err := validateChange(servers, node(1), tc.change); !errors.Is(err, tc.forced) {
				t.Errorf("validateChange with Force = %v, want %v", err, tc.forced)
			}
		})
	}
	full := parseServers("VVVVVN")
	for i := range 5 {
		full[i].role = DesiredVote
	}
	if err := validateChange(full, node(1), MembersChange{Verb: MembersPromote, Node: node(6)}); !errors.Is(err, ErrMembersUnsafe) {
		t.Errorf("promote a sixth chosen voter = %v, want ErrMembersUnsafe", err)
	}
}
