package admin

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

// counts leaves out what layout tests.
func counts(v *layout.View) GroupCounts {
	c := CountGroups(v)
	c.Survives = ""
	return c
}

func TestCountGroups(t *testing.T) {
	stores := make([]layout.StoreID, 7)
	v := &layout.View{Stores: map[layout.StoreID]layout.StoreState{}}
	for i := range stores {
		stores[i] = layout.NewStoreID()
		v.Stores[stores[i]] = layout.StoreState{ID: stores[i], Alive: i < 4, Writable: i < 4} // 4, 5, 6 are down
	}
	for id, slots := range [][]int{
		{0, 1, 2, 3},          // a group of a scheme of four: whole
		{0, 1, 2, 3, 4, 5},    // four of six: no redundancy left
		{1, 2, 3, 4, 5, 6},    // three of six: unreadable
		{0, 1, 2, 3, 4, 5, 6}, // four of seven
	} {
		g := layout.Group{ID: layout.GroupID(id), Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}}}
		for _, s := range slots {
			g.Slots = append(g.Slots, stores[s])
		}
		v.Groups = append(v.Groups, g)
	}
	want := GroupCounts{Total: 4, Whole: 1, WithoutMargin: 2, Unreadable: 1, AtRisk: 3}
	if got := counts(v); got != want {
		t.Errorf("CountGroups = %+v, want %+v", got, want)
	}
	v.Stores[stores[4]] = layout.StoreState{Alive: true, Writable: true}
	want = GroupCounts{Total: 4, Whole: 1, Degraded: 2, WithoutMargin: 1, AtRisk: 3}
	if got := counts(v); got != want {
		t.Errorf("CountGroups with one more store up = %+v, want %+v", got, want)
	}
}

// Drives that refuse writes still count as readable. Refused uploads are reported separately.
func TestReadableIsNotWritable(t *testing.T) {
	writable := layout.StoreState{Alive: true, Writable: true}
	full := layout.StoreState{Alive: true, Full: true}
	fenced, down := layout.StoreState{Alive: true}, layout.StoreState{}
	tests := []struct {
		name   string
		stores [6]layout.StoreState
		want   GroupCounts
	}{
		{"all full", [6]layout.StoreState{full, full, full, full, full, full}, GroupCounts{Whole: 1, Refusing: true}},
		{"two full", [6]layout.StoreState{full, full, writable, writable, writable, writable}, GroupCounts{Whole: 1}},
		{"all full, two down", [6]layout.StoreState{full, full, full, full, down, down}, GroupCounts{WithoutMargin: 1, AtRisk: 1, Refusing: true}},
		{"all full, three down", [6]layout.StoreState{full, full, full, down, down, down}, GroupCounts{Unreadable: 1, AtRisk: 1, Refusing: true}},
		{"one fenced", [6]layout.StoreState{fenced, writable, writable, writable, writable, writable}, GroupCounts{Degraded: 1, AtRisk: 1}},
		{"all read-only", [6]layout.StoreState{fenced, fenced, fenced, fenced, fenced, fenced}, GroupCounts{WithoutMargin: 1, AtRisk: 1, Refusing: true}},
		{"three down", [6]layout.StoreState{writable, writable, writable, down, down, down}, GroupCounts{Unreadable: 1, AtRisk: 1, Refusing: true}},
	}
	for _, tc := range tests {
		g, v := layout.Group{Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}}}, &layout.View{Stores: map[layout.StoreID]layout.StoreState{}}
		for i, s := range tc.stores {
			id := layout.StoreID{byte(i + 1)}
			g.Slots, v.Stores[id] = append(g.Slots, id), s
		}
		v.Groups, tc.want.Total = []layout.Group{g}, 1
		if got := counts(v); got != tc.want {
			t.Errorf("%s: CountGroups = %+v, want %+v", tc.name, got, tc.want)
		}
	}
}

// The chunks of an unsettled slot are there while all that held it are.
func TestAnUnsettledSlotCountsWithAllThatHeldIt(t *testing.T) {
	a, b, c := layout.StoreID{1}, layout.StoreID{2}, layout.StoreID{3}
	v := &layout.View{Groups: []layout.Group{{
		Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 1, Parity: 1}},
		Slots:   []layout.StoreID{c}, Moves: []layout.Move{{Former: b, Epoch: 3}}, Past: []layout.Past{{Slot: 0, Store: a}},
	}}}
	for _, there := range []bool{true, false} {
		v.Stores = map[layout.StoreID]layout.StoreState{a: {Alive: there}, b: {Alive: true}, c: {Alive: true}}
		if got := CountGroups(v); got.Whole == 1 != there || got.Moving != 1 {
			t.Errorf("with the first holder %t: %+v", there, got)
		}
	}
}

func TestHealthIsTheWorstFinding(t *testing.T) {
	sound := Status{Leader: &NodeRef{}, Groups: GroupCounts{Total: 4, Whole: 4}, Digest: &Digest{Equal: 3, Asked: 3}}
	tests := []struct {
		name   string
		change func(*Status)
		want   Health
		codes  []string
	}{
		{"nothing wrong", func(*Status) {}, HealthOK, nil},
		{"no leader", func(s *Status) { s.Leader = nil }, HealthUnavailable, []string{ReasonNoLeader}},
		{"no groups", func(s *Status) { s.Groups = GroupCounts{} }, HealthUnavailable, []string{ReasonNoGroups}},
		{"a node down", func(s *Status) {
			s.Nodes.Down, s.Stores.Down, s.Groups.Degraded = 1, 1, 4
		}, HealthDegraded, []string{ReasonGroupDegraded}},
		{"a node starting", func(s *Status) { s.Stores.Down, s.Groups.Degraded = 1, 4 }, HealthDegraded, []string{ReasonGroupDegraded}},
		{"a node down that has nothing", func(s *Status) {
			s.Nodes.Down, s.Nodes.Idle, s.Stores.Down = 1, 1, 1
		}, HealthDegraded, []string{ReasonNodeDown}},
		{"a drive missing", func(s *Status) {
			s.Stores.Down, s.Stores.Missing, s.Groups.Degraded = 1, 1, 4
		}, HealthDegraded, []string{ReasonGroupDegraded, ReasonStoreDown}},
		{"registries differ", func(s *Status) {
			s.Digest = &Digest{Equal: 2, Asked: 3, Other: []NodeRef{{Name: "node3"}}}
		}, HealthDegraded, []string{ReasonDiffers}},
		{"a clean audit", func(s *Status) { s.Audit = &RegistryAudit{Index: 5} }, HealthOK, nil},
		{"a wrong index row", func(s *Status) { s.Audit = &RegistryAudit{IndexProblems: []string{"j"}} }, HealthDegraded, []string{ReasonInconsistent}},
		{"a wrong count", func(s *Status) { s.Audit = &RegistryAudit{Problems: []string{"N"}} }, HealthDegraded, []string{ReasonInconsistent}},
		{"another history", func(s *Status) {
			s.Split, s.Groups.Degraded = []NodeRef{{Name: "n"}}, 1
		}, HealthUnavailable, []string{ReasonSplit, ReasonGroupDegraded}},
		{"a disk that fails", func(s *Status) { s.Faulty = []NodeRef{{Name: "n"}} }, HealthDegraded, []string{ReasonDisk}},
		{"little room for the registry", func(s *Status) { s.Room = "low" }, HealthDegraded, []string{ReasonRoom}},
		{"little room on another node", func(s *Status) { s.Tight = []NodeRef{{Name: "n"}} }, HealthDegraded, []string{ReasonRoom}},
		{"little room on two of five voters", func(s *Status) {
			s.Voters, s.Tight, s.TightVoters = make([]NodeRef, 5), make([]NodeRef, 2), 2
		}, HealthDegraded, []string{ReasonRoom}},
		{"little room on most voters", func(s *Status) {
			s.Voters, s.Tight, s.TightVoters = make([]NodeRef, 5), make([]NodeRef, 3), 3
		}, HealthUnavailable, []string{ReasonRoom}},
		{"a lost node that votes", func(s *Status) { s.Absentees = []NodeRef{{Name: "n"}} }, HealthDegraded, []string{ReasonVote}},
		{"a resynced node", func(s *Status) { s.PendingVoters = []NodeRef{{Name: "n"}} }, HealthDegraded, []string{ReasonVotePending}},
		{"a slow machine", func(s *Status) { s.Slow = []NodeRef{{Name: "n"}} }, HealthOK, []string{ReasonSlow}},
		{"slots that nobody has room for", func(s *Status) { s.Stores.Waiting = 1 }, HealthDegraded, []string{ReasonWaiting}},
		{"a fenced store", func(s *Status) { s.Stores.Fenced = 1 }, HealthDegraded, []string{ReasonStoreFenced}},
		{"so many that nothing is taken", func(s *Status) {
			s.Stores.Fenced, s.Groups.WithoutMargin, s.Groups.Refusing = 6, 4, true
		}, HealthUnavailable, []string{ReasonStoreFenced, ReasonWithoutMargin}},
		{"a full drive", func(s *Status) { s.Stores.Full = 1 }, HealthDegraded, []string{ReasonDrivesFull}},
		{"all drives full", func(s *Status) { s.Stores.Full, s.Groups.Refusing = 6, true }, HealthUnavailable, []string{ReasonDrivesFull}},
		{"a drive at the chunk limit", func(s *Status) { s.Stores.Add([]Store{{State: StoreUp, Chunks: MaxDriveChunks}}) }, HealthOK, nil},
		{"a drive above it", func(s *Status) { s.Stores.Add([]Store{{State: StoreUp, Chunks: MaxDriveChunks + 1}}) }, HealthOK, []string{ReasonDriveChunks}},
		{"drives that fill up", func(s *Status) { s.Stores.Over90, s.Stores.Over80 = 1, 2 }, HealthOK, []string{ReasonDrivesFilling}},
		{"a further drive that was never there", func(s *Status) { s.Stores.NoDrives = 1 }, HealthDegraded, []string{ReasonStoreDown}},
		{"a wrong clock", func(s *Status) { s.WrongClocks = []WrongClock{{AheadSeconds: -7200}} }, HealthDegraded, []string{ReasonClock}},
		{"clocks of which none is right", func(s *Status) { s.ClocksDiffer = true }, HealthDegraded, []string{ReasonClock}},
		{"one group unreadable, others thin", func(s *Status) {
			s.Groups.Unreadable, s.Groups.WithoutMargin = 1, 2
		}, HealthUnavailable, []string{ReasonUnreadable, ReasonWithoutMargin}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			s := sound
			tc.change(&s)
			s.Assess()
			var codes []string
			for _, r := range s.Reasons {
				codes = append(codes, r.Code)
			}
			if s.Health != tc.want || !slices.Equal(codes, tc.codes) {
				t.Errorf("assess = %s %v, want %s %v", s.Health, codes, tc.want, tc.codes)
			}
		})
	}
}

func TestObjectIsAsGoodAsItsWorstPart(t *testing.T) {
	part := func(states ...ChunkState) PartReport {
		p := PartReport{Part: Part{Scheme: layout.Scheme{Data: 2, Parity: 1}}}
		for _, s := range states {
			p.Chunks = append(p.Chunks, ChunkReport{State: s})
		}
		return p
	}
	whole := part(ChunkOK, ChunkOK, ChunkOK)
	degraded := part(ChunkOK, ChunkCorrupt, ChunkOK)
	unreadable := part(ChunkUnavailable, ChunkOK, ChunkMissing)
	tests := []struct {
		name  string
		parts []PartReport
		want  PartState
	}{
		{"no parts", nil, PartWhole},
		{"an empty part has no chunks", []PartReport{{}}, PartWhole},
		{"whole", []PartReport{whole, whole}, PartWhole},
		{"degraded", []PartReport{degraded, whole}, PartDegraded},
		{"unreadable", []PartReport{degraded, unreadable, whole}, PartUnreadable},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			r := ObjectReport{Parts: tc.parts}
			r.Assess()
			if r.State != tc.want {
				t.Errorf("assess = %s, want %s", r.State, tc.want)
			}
		})
	}
}

func TestAStubIsNotReportedAsWhole(t *testing.T) {
	r := ObjectReport{Stub: true}
	if r.Assess(); r.State != PartNotCopied {
		t.Errorf("state %q", r.State)
	}
}
