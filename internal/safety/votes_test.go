package safety

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
)

// serverKinds are the states that a member can be in, apart from its desired role and its vote: offline, lagging
// and caught up.
var serverKinds = Members{
	{},
	{Online: true},
	{Online: true, CaughtUp: true, Applied: 9},
}

// eachConfiguration calls f with every combination of a leader and up to others other members in which the
// responsive voters are a majority. For configurations with up to others-2 other members, it also varies which
// members are leaving.
func eachConfiguration(others int, f func(servers Members)) {
	configurations(others, serverKinds, f)
	kinds := slices.Clone(serverKinds)
	for _, s := range serverKinds {
		s.Duty = GivenUp
		kinds = append(kinds, s)
	}
	configurations(others-2, kinds, f)
}

func configurations(others int, kinds Members, f func(servers Members)) {
	var all Members
	for _, s := range kinds {
		for role := range RoleGone + 1 {
			for _, votes := range []bool{false, true} {
				s.Role, s.Voter = role, votes
				all = append(all, s)
			}
		}
	}
	var build func(servers Members, from int)
	build = func(servers Members, from int) {
		if voters, answering := countVotes(servers); answering > voters/2 {
			numbered := slices.Clone(servers)
			for i := range numbered {
				numbered[i].ID = nodeID(i + 1)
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
	for role := range RoleGone + 1 {
		leader := Member{Voter: true, Role: role, Online: true, CaughtUp: true, Applied: 10}
		build(Members{leader}, 0)
		if kinds[len(kinds)-1].Duty == GivenUp {
			leader.Duty = GivenUp
			build(Members{leader}, 0)
		}
	}
}

func describe(servers Members) string {
	var b strings.Builder
	for _, s := range servers {
		fmt.Fprintf(&b, "[%x votes=%t role=%s duty=%d responsive=%t caughtUp=%t] ", s.ID[0], s.Voter, s.Role, s.Duty, s.Online, s.CaughtUp)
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
	eachConfiguration(others, func(start Members) {
		checked++
		servers, self := slices.Clone(start), start[0].ID
		for range 4 * len(start) {
			change, i := nextStep(servers, self)
			switch change {
			case NoStep:
				if servers.replacementCatchingUp() {
					for i := range servers {
						servers[i].CaughtUp = servers[i].CaughtUp || servers[i].Online
					}
					continue
				}
				checkFinalState(t, start, servers)
				return
			case StepPromote:
				if servers[i].Voter || !servers[i].CaughtUp || !servers[i].mayVote() {
					t.Fatalf("%s: promotes member %d of %s", describe(start), i, describe(servers))
				}
				servers[i].Voter = true
			case StepDemote:
				if servers[i].ID == self {
					t.Fatalf("%s: the leader takes its own vote", describe(start))
				}
				servers[i].Voter = false
			case StepRemove:
				if servers[i].Voter || servers[i].Role != RoleGone {
					t.Fatalf("%s: removes member %d of %s", describe(start), i, describe(servers))
				}
				servers = slices.Delete(servers, i, i+1)
			case StepHandOver:
				if !servers[i].Voter || !servers[i].Online || servers[i].ID == self {
					t.Fatalf("%s: hands over to member %d of %s", describe(start), i, describe(servers))
				}
				self = servers[i].ID
			}
			if voters, answering := countVotes(servers); answering <= voters/2 {
				t.Fatalf("%s: %d of %d voters answer after a step: %s", describe(start), answering, voters, describe(servers))
			}
		}
		t.Fatalf("%s: the steps do not end", describe(start))
	})
	t.Logf("%d registries", checked)
}

func checkFinalState(t *testing.T, start, servers Members) {
	t.Helper()
	voters, answering := countVotes(servers)
	if voters%2 == 0 && answering > voters/2+1 {
		t.Fatalf("%s: rests at %d voters, %d of which answer: %s", describe(start), voters, answering, describe(servers))
	}
	mayVote := func(s Member) bool { return s.mayVote() && (s.Voter || s.CaughtUp) }
	members, able := 0, 0
	for _, s := range servers {
		if s.mayVote() {
			members++
		}
		if mayVote(s) {
			able++
		}
	}
	votersAtStart, _ := countVotes(start) // a single voter gets no second while the others are offline
	if members > 2 && (able > 2 || able == 2 && votersAtStart > 1) && voters == 1 {
		t.Fatalf("%s: rests at one voter of %d members: %s", describe(start), members, describe(servers))
	}
	if answering < voters || !slices.ContainsFunc(servers, mayVote) {
		return // a member may have to keep its vote against its desired role
	}
	for _, s := range servers {
		if s.Role == RoleGone || s.Voter && s.Role == RoleNoVote {
			t.Fatalf("%s: a desired role is not met: %s", describe(start), describe(servers))
		}
	}
	if able == members && !servers.Settled() {
		t.Fatalf("%s: is not settled, although no member is catching up: %s", describe(start), describe(servers))
	}
}

// A voter is demoted only once its replacement has been promoted, even if the replacement fell behind after the
// request was recorded.
func TestAVoterIsReplacedNotOnlyRemoved(t *testing.T) {
	voter := Member{Voter: true, Online: true, CaughtUp: true, Applied: 9}
	gone, spare := voter, Member{Online: true}
	gone.Role = RoleGone
	servers := Members{voter, voter, gone, spare}
	for i := range servers {
		servers[i].ID = nodeID(i + 1)
	}
	if change, _ := nextStep(servers, servers[0].ID); change != NoStep {
		t.Errorf("while the spare member catches up: %s", change)
	}
	servers[3].CaughtUp = true
	if change, i := nextStep(servers, servers[0].ID); change != StepPromote || i != 3 {
		t.Errorf("once it has: %s member %d, want to promote member 3", change, i)
	}
	servers[3].Voter = true
	if change, i := nextStep(servers, servers[0].ID); change != StepDemote || i != 2 {
		t.Errorf("once it votes: %s member %d, want to demote member 2", change, i)
	}
}

// An offline voter keeps its vote unless an operator sets a desired role or its node is leaving.
func TestAnOfflineVoterKeepsItsVote(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	const others = 5
	eachConfiguration(others, func(start Members) {
		voters, _ := countVotes(start)
		requested := slices.ContainsFunc(start, func(s Member) bool { return s.Role != RoleNone || s.Duty != InService })
		if requested || voters%2 == 0 || voters > VotersFor(len(start)) {
			return
		}
		for _, s := range simulateSteps(start, start[0].ID) {
			at := slices.IndexFunc(start, func(o Member) bool { return o.ID == s.ID })
			if start[at].Voter && !s.Voter {
				t.Fatalf("%s: member %x lost its vote", describe(start), s.ID[0])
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
		servers := parse(tc.members)
		for _, i := range tc.leaves {
			servers[i-1].Duty = GivenUp
		}
		if got := votersAfterSteps(servers); !slices.Equal(got, tc.want) {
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
		"a lost voter waits":            {"VVvN", []int{4}, 3, []int{1, 2, 3}},
		"a voter keeps its vote":        {"VVVN", []int{2}, 0, []int{1, 2, 3}},
		"fewer voters are needed":       {"VVVV", []int{1, 2}, 0, []int{1, 3, 4}},
	} {
		servers := parse(tc.members)
		for i := range servers {
			if i+1 == tc.leaving {
				servers[i].Duty = GivenUp
			}
			servers[i].InMaintenance = slices.Contains(tc.maintenance, i+1)
		}
		if got := votersAfterSteps(servers); !slices.Equal(got, tc.want) {
			t.Errorf("%s: voters %v, want %v", name, got, tc.want)
		}
	}
}

func TestAChangeThatMakesAMaintenanceUnsafeNeedsForce(t *testing.T) {
	for _, change := range []VoteChange{
		{Verb: Remove, Node: nodeID(3)},
		{Verb: Demote, Node: nodeID(3)},
		{Verb: Replace, Node: nodeID(3), By: nodeID(4)},
	} {
		servers := parse("VVVN")
		servers[3].InMaintenance = true
		if got := answer(servers, change); got != "safe" {
			t.Errorf("%s with one node in maintenance: %s", change.Verb, got)
		}
		servers[1].InMaintenance = true
		if got := answer(servers, change); got != "force" {
			t.Errorf("%s with two: %s", change.Verb, got)
		}
	}
}

func TestUnsafeDecisionsAreRefused(t *testing.T) {
	node := nodeID
	tests := []struct {
		name    string
		members string
		change  VoteChange
		want    string
	}{
		{"one of five", "VVVVV", VoteChange{Verb: Remove, Node: node(2)}, "safe"},
		{"the leader of five", "VVVVV", VoteChange{Verb: Remove, Node: node(1)}, "safe"},
		{"one of three", "VVV", VoteChange{Verb: Remove, Node: node(2)}, "force"},
		{"one of three, demoted", "VVV", VoteChange{Verb: Demote, Node: node(2)}, "force"},
		{"one of three, dead", "VVv", VoteChange{Verb: Remove, Node: node(3)}, "force"},
		{"one of three, a fourth ready", "VVVN", VoteChange{Verb: Remove, Node: node(2)}, "safe"},
		{"the dead one of three, a fourth ready", "VVvN", VoteChange{Verb: Remove, Node: node(3)}, "safe"},
		{"a live one of three, another dead", "VVvN", VoteChange{Verb: Remove, Node: node(2)}, "safe"},
		{"a live one of five, two dead", "VVVvv", VoteChange{Verb: Remove, Node: node(2)}, "force"},
		{"a live one of five, two full", "VVVFF", VoteChange{Verb: Demote, Node: node(3)}, "force"},
		{"a full one of five, two full", "VVVFF", VoteChange{Verb: Demote, Node: node(4)}, "safe"},
		{"a live one of three, another full", "VVF", VoteChange{Verb: Demote, Node: node(2)}, "force"},
		{"one of five, two low on space", "VTTVV", VoteChange{Verb: Demote, Node: node(4)}, "safe"},
		{"a live one of five, one dead", "VVVVv", VoteChange{Verb: Remove, Node: node(2)}, "safe"},
		{"the last one", "V", VoteChange{Verb: Remove, Node: node(1)}, "refused"},
		{"the only voter, another not ready", "VL", VoteChange{Verb: Remove, Node: node(1)}, "refused"},
		{"the only voter, another ready", "VN", VoteChange{Verb: Remove, Node: node(1)}, "safe"},
		{"a member without a vote", "VVVn", VoteChange{Verb: Remove, Node: node(4)}, "safe"},
		{"a stranger", "VVV", VoteChange{Verb: Demote, Node: node(9)}, "invalid"},
		{"promote a stranger", "VVV", VoteChange{Verb: Promote, Node: node(9)}, "invalid"},
		{"promote one that lags", "VVVL", VoteChange{Verb: Promote, Node: node(4)}, "refused"},
		{"promote one that is offline", "VVVn", VoteChange{Verb: Promote, Node: node(4)}, "refused"},
		{"promote one in place of another", "VVVN", VoteChange{Verb: Promote, Node: node(4)}, "safe"},
		{"promote a voter", "VVV", VoteChange{Verb: Promote, Node: node(2)}, "safe"},
		{"replace by any member that is ready", "VVvN", VoteChange{Verb: Replace, Node: node(3)}, "safe"},
		{"replace, no member ready", "VVVVvL", VoteChange{Verb: Replace, Node: node(5)}, "refused"},
		{"replace by one that lags", "VVVL", VoteChange{Verb: Replace, Node: node(2), By: node(4)}, "refused"},
		{"replace by a voter", "VVVVV", VoteChange{Verb: Replace, Node: node(2), By: node(3)}, "safe"},
		{"replace by a node that got a vote when it joined", "VVvVV", VoteChange{Verb: Replace, Node: node(3), By: node(5)}, "safe"},
		{"replace one of two nodes", "VnV", VoteChange{Verb: Replace, Node: node(2), By: node(3)}, "safe"},
		{"the third member of a cluster of two", "VnV", VoteChange{Verb: Remove, Node: node(2)}, "safe"},
		{"replace by itself", "VVVN", VoteChange{Verb: Replace, Node: node(4), By: node(4)}, "invalid"},
		{"replace by a stranger", "VVV", VoteChange{Verb: Replace, Node: node(2), By: node(9)}, "invalid"},
	}
	for _, tc := range tests {
		if got := answer(parse(tc.members), tc.change); got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
	full := parse("VVVVVN")
	for i := range 5 {
		full[i].Role = RoleVote
	}
	if got := answer(full, VoteChange{Verb: Promote, Node: node(6)}); got != "refused" {
		t.Errorf("promote a sixth chosen voter: %s", got)
	}
}

func TestPendingVoters(t *testing.T) {
	for members, want := range map[string]int{"V": 0, "VN": 0, "VVV": 0, "VVN": 1, "VNN": 2, "VVn": 0, "VVVN": 0, "VVVNn": 0, "VVVVN": 1} {
		if got := parse(members).PendingVoters(); len(got) != want {
			t.Errorf("%s: pending %v, want %d", members, got, want)
		}
	}
	demoted, promoted := parse("VNN"), parse("VVVN")
	demoted[1].Role, promoted[3].Role = RoleNoVote, RoleVote
	if got := slices.Concat(demoted.PendingVoters(), promoted.PendingVoters()); len(got) > 0 {
		t.Errorf("pending after an operator's change: %v", got)
	}
}

func votersAfterSteps(ms Members) (got []int) {
	for i, m := range simulateSteps(ms, ms[0].ID) {
		if m.Voter {
			got = append(got, i+1)
		}
	}
	return got
}

func TestLostMembersGiveUpTheirVotes(t *testing.T) {
	for name, tc := range map[string]struct {
		members string // the offline ones have been so for long, and their drives are out
		change  func(Members)
		want    []int
	}{
		"two of five":           {"VVVvv", nil, []int{1, 2, 3}},
		"one of five":           {"VVVVv", nil, []int{1, 2, 3, 4, 5}},
		"one of three":          {"VVv", nil, []int{1, 2, 3}},
		"a third of five":       {"VVvnn", nil, []int{1, 2, 3}},
		"one of two nodes":      {"VNn", nil, []int{1}},
		"one of two returns":    {"VVVNn", nil, []int{1, 2, 3}},
		"a short absence":       {"VVVvv", func(ms Members) { ms[4].LongOffline = false }, []int{1, 2, 3, 4, 5}},
		"a maintenance":         {"VVVvv", func(ms Members) { ms[4].InMaintenance = true }, []int{1, 2, 3, 4, 5}},
		"drives that are in":    {"VVVvv", func(ms Members) { ms[4].Duty = InService }, []int{1, 2, 3, 4, 5}},
		"a promoted one":        {"VVvN", func(ms Members) { ms[2].Role = RoleVote }, []int{1, 2, 4}},
		"promoted ones of five": {"VVVvv", func(ms Members) { ms[3].Role, ms[4].Role = RoleVote, RoleVote }, []int{1, 2, 3}},
	} {
		ms := parse(tc.members)
		for i, m := range ms {
			if !m.Online {
				ms[i].Duty, ms[i].LongOffline = GivenUp, true
			}
		}
		if tc.change != nil {
			tc.change(ms)
		}
		if got := votersAfterSteps(ms); !slices.Equal(got, tc.want) || !simulateSteps(ms, ms[0].ID).Settled() {
			t.Errorf("%s: voters %v, want %v and a settled registry", name, got, tc.want)
		}
	}
}
