package safety_test

import (
	"fmt"
	"math/bits"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/ops/health"
)

func node(i int) layout.NodeID   { return layout.NodeID{byte(i + 1)} }
func drive(i int) layout.DriveID { return layout.DriveID{byte(i + 1)} }

// reports describes a world as its nodes would.
func reports(w world) (list admin.MemberList, nodes []admin.Node) {
	leader := bits.TrailingZeros(w.voters &^ w.that(dead, lost, full))
	for i, c := range w.nodes {
		n := admin.Node{ID: node(i), Name: string(rune('a' + i)), Alive: true, AppliedIndex: new(uint64), Role: admin.RoleNonvoter}
		d, wish := admin.Store{ID: drive(i), State: admin.StoreUp, Duty: "in", Slots: 1}, "none"
		switch c {
		case promoted:
			wish = "vote"
		case dead:
			n.Alive, d.State = false, admin.StoreDown
		case lost:
			n.Alive, d.State, d.Duty, wish = false, admin.StoreDown, "out", "vote"
		case full:
			n.Room = "none"
		case tight:
			n.Room = "low"
		case draining:
			d.Duty = "draining"
		case announced:
			n.MaintenanceUntil = time.Unix(1, 0)
		}
		if i == leader {
			n.Role = admin.RoleLeader
		} else if w.voters&(1<<i) != 0 {
			n.Role = admin.RoleVoter
		}
		n.Stores = []admin.Store{d}
		nodes, list.Members = append(nodes, n), append(list.Members, admin.Member{NodeRef: n.Ref(), Role: n.Role, Wish: wish})
	}
	return list, nodes
}

func groupsOf(w world) (groups []layout.Group) {
	for id, set := range w.groups {
		g := layout.Group{ID: layout.GroupID(id), Scheme: w.scheme}
		for i := range w.nodes {
			if set&(1<<i) != 0 {
				g.Slots = append(g.Slots, drive(i))
			}
		}
		groups = append(groups, g)
	}
	return groups
}

// parts has one complete part in each group.
type parts []metadata.OwnedPart

func (p parts) AllParts(*metadata.OwnedPart, int) ([]metadata.OwnedPart, error) {
	return slices.Clone(p), nil
}
func (parts) Garbage(*metadata.Garbage, int) ([]metadata.Garbage, error) { return nil, nil }

func (parts) DiscardedParts([]metadata.OwnedPart) ([]bool, bool, error) { return nil, false, nil }

func factsOf(w world) plan.Facts {
	list, nodes := reports(w)
	f := plan.Facts{Nodes: nodes, Groups: groupsOf(w)}
	f.Members, f.Leader = list.Facts(nodes)
	f.Uploads = &layout.View{Groups: f.Groups, Drives: map[layout.DriveID]layout.DriveStatus{}}
	for i, c := range w.nodes {
		f.Members[i].LongOffline = c == lost
		f.Uploads.Drives[drive(i)] = layout.DriveStatus{ID: drive(i), Node: node(i), Alive: nodes[i].Alive, Writable: nodes[i].Alive}
	}
	var all parts
	for _, g := range f.Groups {
		l := layout.Layout{Group: g.ID, Scheme: w.scheme, Size: 1 << 20, Slots: []uint8{0, 1, 2, 3, 4, 5}[:len(g.Slots)]}
		l.Durable = 1<<len(g.Slots) - 1
		all, f.Tallies = append(all, metadata.OwnedPart{Layout: l}), append(f.Tallies, layout.TallyOf(l))
	}
	f.Parts = all
	return f
}

// follow lets the leader take its steps, checks the state after each, and returns the last.
func follow(t *testing.T, w world, members safety.Members, leader layout.NodeID, cause any) world {
	t.Helper()
	members, now := slices.Clone(members), w
	for range 4 * len(members) {
		switch step := members.NextStep(leader); step.Kind {
		case safety.NoStep:
			return now
		case safety.StepHandOver:
			leader = members[step.At].ID
		case safety.StepRemove:
			members = slices.Delete(members, step.At, step.At+1)
		default:
			members[step.At].Voter = step.Kind == safety.StepPromote
			now.voters ^= 1 << (members[step.At].ID[0] - 1)
		}
		stop := w.that(announced)
		if !now.hasQuorum(0) || w.hasQuorum(stop) && !now.hasQuorum(stop) && len(w.nodes) > 2 || w.mayGrow() && !now.mayGrow() {
			t.Fatalf("%s: %+v leads to the voters %b", w, cause, now.voters)
		}
	}
	t.Fatalf("%s: the steps after %+v do not end", w, cause)
	return now
}

func TestNoChangeOfVotersBreaksTheQuorumOrAnAnnouncedStop(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	worlds, accepted := 0, map[safety.Verb]int{}
	eachWorld(func(w world) {
		worlds++
		f := factsOf(w)
		end := follow(t, w, f.Members, f.Leader, "nothing")
		had, has := bits.OnesCount(w.voters), bits.OnesCount(end.voters)
		if shrinks := had == 5 && len(w.nodes)-bits.OnesCount(w.that(lost)) <= 3; has < had && !shrinks || has < min(had, 3) || has%2 == 0 {
			t.Fatalf("%s: the voters become %b", w, end.voters)
		}
		if end.voters&w.that(lost) != 0 && w.that(well)&^end.voters != 0 {
			t.Fatalf("%s: a lost member is among the voters %b, beside a healthy spare", w, end.voters)
		}
		for i := range w.nodes {
			if i > 0 && i != had && w.nodes[i] == w.nodes[i-1] {
				continue
			}
			for _, x := range []safety.VoteChange{
				{Verb: safety.Promote}, {Verb: safety.Demote}, {Verb: safety.Remove}, {Verb: safety.Replace, By: node(len(w.nodes) - 1)},
			} {
				if x.Node = node(i); safety.Judge(safety.Cluster{Members: f.Members, Leader: f.Leader}, x).Answer != safety.Safe {
					continue
				}
				accepted[x.Verb]++
				changed := slices.Clone(f.Members)
				for _, a := range x.Simplified(f.Members).Roles() {
					changed[a.Node[0]-1].Role = a.Role
				}
				if end := follow(t, w, changed, f.Leader, x); (end.voters&(1<<i) != 0) != (x.Verb == safety.Promote) {
					t.Fatalf("%s: %+v is accepted, but ends with the voters %b", w, x, end.voters)
				}
			}
		}
	})
	if t.Logf("%d states; accepted: %v", worlds, accepted); len(accepted) < 4 {
		t.Error("some kind of change is never accepted")
	}
}

// eachStore is like eachWorld with data. It leaves out the conditions that matter only to the choice of voters.
func eachStore(f func(world)) {
	eachWorld(func(w world) {
		for _, s := range schemesFor(len(w.nodes)) {
			if w.that(promoted, tight) == 0 {
				f(w.withScheme(s))
			}
		}
	})
}

var printedNodes = regexp.MustCompile(`^\d+ drives? or (\d+) nodes?\.`)

func TestThePrintedToleranceIsExact(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	eachStore(func(w world) {
		f := factsOf(w)
		s := admin.Status{Groups: admin.CountGroups(f.Uploads), Survives: min(f.Uploads.Survives(), layout.LevelNode).String()}
		if len(w.nodes) == 2 {
			s.Copies = []admin.NodeRef{f.Nodes[1].Ref()}
		}
		s.SetVoters(f.Members)
		health.CountTolerance(&s, f.Uploads)
		text, printed := health.FaultTolerance(&s), 0
		if m := printedNodes.FindStringSubmatch(text); m != nil {
			printed, _ = strconv.Atoi(m[1])
		}
		if printed != w.tolerance() {
			t.Fatalf("%s tolerates %d nodes, but health says: %s", w, w.tolerance(), text)
		}
	})
}

func TestNoAcceptedChangeBreaksAReadOrAnAnnouncedStop(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	accepted := map[string]int{}
	eachStore(func(w world) {
		f, stop := factsOf(w), w.that(announced)
		check := func(x safety.Change, harms bool) {
			v, err := f.Judge(t.Context(), x)
			if err != nil || v.Answer == safety.Safe && harms {
				t.Fatalf("%s: %T %+v is accepted, or fails: %v", w, x, x, err)
			}
			if v.Answer == safety.Safe {
				accepted[fmt.Sprintf("%T", x)]++
			} else if _, isStop := x.(safety.Stop); isStop && len(w.nodes) > 2 && w.that(well) == w.all() {
				t.Fatalf("%s: %+v is refused: %s", w, x, v.Problem())
			}
		}
		for i := range w.nodes {
			if i > 0 && i != bits.OnesCount(w.voters) && w.nodes[i] == w.nodes[i-1] {
				continue
			}
			own, offline := uint(1)<<i, !f.Nodes[i].Alive
			check(safety.Stop{Nodes: []layout.NodeID{node(i)}}, !w.hasQuorum(stop|own) || w.losesRead(0, stop|own))
			needed := slices.ContainsFunc(w.groups, func(g uint) bool { return g&own != 0 && !w.reads(g, own) })
			check(safety.DriveChange{Drive: drive(i), To: safety.GivenUp, Needed: true, Scheme: w.scheme},
				needed || !offline && w.readsAll(stop) && w.losesRead(stop, stop|own))
			if to := bits.TrailingZeros(stop &^ own); to < len(w.nodes) {
				check(safety.Move{From: node(i), To: node(to), Lost: w.nodes[i] == lost, InMaintenance: true}, w.nodes[i] != lost)
			}
		}
		if online := w.all() &^ w.that(dead, lost); bits.OnesCount(online) > 2 {
			after := w
			after.scheme, after.groups = layout.Scheme{Data: uint8(bits.OnesCount(online)) - 1, Parity: 1}, []uint{online}
			fleet := admin.FleetOf(f.Nodes, w.scheme)
			check(safety.SchemeChange{From: w.scheme, To: after.scheme, After: groupsOf(after), Fleet: fleet},
				w.readsAll(stop) && !after.readsAll(stop))
		}
	})
	if t.Logf("accepted: %v", accepted); len(accepted) < 4 {
		t.Error("some kind of change is never accepted")
	}
}

// The drive of a rebuild is offline, so the groups survive nothing until the slots have moved.
func TestASchemeIsComparedWithTheStateAfterARebuild(t *testing.T) {
	fleet := &layout.Fleet{Places: map[layout.DriveID]layout.Candidate{}, Offline: map[layout.DriveID]bool{drive(6): true}}
	for i := range 7 {
		fleet.Places[drive(i)] = layout.Candidate{Drive: drive(i), Node: node(i % 3)}
	}
	now := layout.Group{Scheme: layout.Scheme{Data: 2, Parity: 1}, Slots: []layout.DriveID{drive(0), drive(1), drive(2)}}
	now.Moves = []layout.Move{{Former: drive(6), Epoch: 1}, {}, {}}
	wide := layout.Group{Scheme: layout.Scheme{Data: 4, Parity: 1}, Slots: []layout.DriveID{drive(0), drive(1), drive(2), drive(3), drive(4)}}
	x := safety.SchemeChange{From: now.Scheme, To: wide.Scheme, After: []layout.Group{wide}, Fleet: fleet}
	if v := safety.Judge(safety.Cluster{Groups: []layout.Group{now}}, x); v.Answer != safety.Unsafe || v.Override != safety.Force {
		t.Errorf("%+v", v)
	}
}
