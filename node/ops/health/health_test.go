package health

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// counts leaves out what layout tests.
func counts(v *layout.View) admin.GroupCounts {
	c := admin.CountGroups(v)
	c.Survives = ""
	return c
}

func TestCountGroups(t *testing.T) {
	drives := make([]layout.DriveID, 7)
	v := &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}
	for i := range drives {
		drives[i] = layout.NewDriveID()
		v.Drives[drives[i]] = layout.DriveStatus{ID: drives[i], Alive: i < 4, Writable: i < 4} // 4, 5, 6 are down
	}
	for id, slots := range [][]int{
		{0, 1, 2, 3},          // a group of a scheme of four: whole
		{0, 1, 2, 3, 4, 5},    // four of six: no redundancy left
		{1, 2, 3, 4, 5, 6},    // three of six: unreadable
		{0, 1, 2, 3, 4, 5, 6}, // four of seven
	} {
		g := layout.Group{ID: layout.GroupID(id), Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}}}
		for _, s := range slots {
			g.Slots = append(g.Slots, drives[s])
		}
		v.Groups = append(v.Groups, g)
	}
	want := admin.GroupCounts{Total: 4, Whole: 1, WithoutMargin: 2, Unreadable: 1, AtRisk: 3}
	if got := counts(v); got != want {
		t.Errorf("CountGroups = %+v, want %+v", got, want)
	}
	v.Drives[drives[4]] = layout.DriveStatus{Alive: true, Writable: true}
	want = admin.GroupCounts{Total: 4, Whole: 1, Degraded: 2, WithoutMargin: 1, AtRisk: 3}
	if got := counts(v); got != want {
		t.Errorf("CountGroups with one more store up = %+v, want %+v", got, want)
	}
}

// Drives that refuse writes still count as readable. Refused uploads are reported separately.
func TestReadableIsNotWritable(t *testing.T) {
	writable := layout.DriveStatus{Alive: true, Writable: true}
	full := layout.DriveStatus{Alive: true, Full: true}
	fenced, down := layout.DriveStatus{Alive: true}, layout.DriveStatus{}
	tests := []struct {
		name   string
		drives [6]layout.DriveStatus
		want   admin.GroupCounts
	}{
		{"all full", [6]layout.DriveStatus{full, full, full, full, full, full}, admin.GroupCounts{Whole: 1, Refusing: true}},
		{"two full", [6]layout.DriveStatus{full, full, writable, writable, writable, writable}, admin.GroupCounts{Whole: 1}},
		{"all full, two down", [6]layout.DriveStatus{full, full, full, full, down, down}, admin.GroupCounts{WithoutMargin: 1, AtRisk: 1, Refusing: true}},
		{"all full, three down", [6]layout.DriveStatus{full, full, full, down, down, down}, admin.GroupCounts{Unreadable: 1, AtRisk: 1, Refusing: true}},
		{"one fenced", [6]layout.DriveStatus{fenced, writable, writable, writable, writable, writable}, admin.GroupCounts{Degraded: 1, AtRisk: 1}},
		{"all read-only", [6]layout.DriveStatus{fenced, fenced, fenced, fenced, fenced, fenced}, admin.GroupCounts{WithoutMargin: 1, AtRisk: 1, Refusing: true}},
		{"three down", [6]layout.DriveStatus{writable, writable, writable, down, down, down}, admin.GroupCounts{Unreadable: 1, AtRisk: 1, Refusing: true}},
	}
	for _, tc := range tests {
		g, v := layout.Group{Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}}}, &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}
		for i, s := range tc.drives {
			id := layout.DriveID{byte(i + 1)}
			g.Slots, v.Drives[id] = append(g.Slots, id), s
		}
		v.Groups, tc.want.Total = []layout.Group{g}, 1
		if got := counts(v); got != tc.want {
			t.Errorf("%s: CountGroups = %+v, want %+v", tc.name, got, tc.want)
		}
	}
}

// The chunks of an unsettled slot are there while all that held it are.
func TestAnUnsettledSlotCountsWithAllThatHeldIt(t *testing.T) {
	a, b, c := layout.DriveID{1}, layout.DriveID{2}, layout.DriveID{3}
	v := &layout.View{Groups: []layout.Group{{
		Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 1, Parity: 1}},
		Slots:   []layout.DriveID{c}, Moves: []layout.Move{{Former: b, Epoch: 3}}, Past: []layout.Past{{Slot: 0, Store: a}},
	}}}
	for _, there := range []bool{true, false} {
		v.Drives = map[layout.DriveID]layout.DriveStatus{a: {Alive: there}, b: {Alive: true}, c: {Alive: true}}
		if got := admin.CountGroups(v); got.Whole == 1 != there || got.Moving != 1 {
			t.Errorf("with the first holder %t: %+v", there, got)
		}
	}
}

func TestHealthIsTheWorstFinding(t *testing.T) {
	sound := admin.Status{Leader: &admin.NodeRef{}, Groups: admin.GroupCounts{Total: 4, Whole: 4}, Digest: &admin.Digest{Equal: 3, Asked: 3}}
	tests := []struct {
		name   string
		change func(*admin.Status)
		want   admin.Health
		codes  []string
	}{
		{"nothing wrong", func(*admin.Status) {}, admin.HealthOK, nil},
		{"no leader", func(s *admin.Status) { s.Leader = nil }, admin.HealthUnavailable, []string{admin.ReasonNoLeader}},
		{"no groups", func(s *admin.Status) { s.Groups = admin.GroupCounts{} }, admin.HealthUnavailable, []string{admin.ReasonNoGroups}},
		{"a node down", func(s *admin.Status) {
			s.Nodes.Down, s.Stores.Down, s.Groups.Degraded = 1, 1, 4
		}, admin.HealthDegraded, []string{admin.ReasonGroupDegraded}},
		{"a node starting", func(s *admin.Status) { s.Stores.Down, s.Groups.Degraded = 1, 4 }, admin.HealthDegraded, []string{admin.ReasonGroupDegraded}},
		{"a node down that has nothing", func(s *admin.Status) {
			s.Nodes.Down, s.Nodes.Idle, s.Stores.Down = 1, 1, 1
		}, admin.HealthDegraded, []string{admin.ReasonNodeDown}},
		{"a drive missing", func(s *admin.Status) {
			s.Stores.Down, s.Stores.Missing, s.Groups.Degraded = 1, 1, 4
		}, admin.HealthDegraded, []string{admin.ReasonGroupDegraded, admin.ReasonStoreDown}},
		{"registries differ", func(s *admin.Status) {
			s.Digest = &admin.Digest{Equal: 2, Asked: 3, Other: []admin.NodeRef{{Name: "node3"}}}
		}, admin.HealthDegraded, []string{admin.ReasonDiffers}},
		{"a clean audit", func(s *admin.Status) { s.Audit = &admin.RegistryAudit{Index: 5} }, admin.HealthOK, nil},
		{"a wrong index row", func(s *admin.Status) { s.Audit = &admin.RegistryAudit{IndexProblems: []string{"j"}} }, admin.HealthDegraded, []string{admin.ReasonInconsistent}},
		{"a wrong count", func(s *admin.Status) { s.Audit = &admin.RegistryAudit{Problems: []string{"N"}} }, admin.HealthDegraded, []string{admin.ReasonInconsistent}},
		{"another history", func(s *admin.Status) {
			s.Split, s.Groups.Degraded = []admin.NodeRef{{Name: "n"}}, 1
		}, admin.HealthUnavailable, []string{admin.ReasonSplit, admin.ReasonGroupDegraded}},
		{"a disk that fails", func(s *admin.Status) { s.Faulty = []admin.NodeRef{{Name: "n"}} }, admin.HealthDegraded, []string{admin.ReasonDisk}},
		{"little room for the registry", func(s *admin.Status) { s.Room = "low" }, admin.HealthDegraded, []string{admin.ReasonRoom}},
		{"little room on another node", func(s *admin.Status) { s.Tight = []admin.NodeRef{{Name: "n"}} }, admin.HealthDegraded, []string{admin.ReasonRoom}},
		{"little room on two of five voters", func(s *admin.Status) {
			s.Voters, s.Tight, s.TightVoters = numbered(5), numbered(2), 2
		}, admin.HealthDegraded, []string{admin.ReasonRoom}},
		{"little room on most voters", func(s *admin.Status) {
			s.Voters, s.Tight, s.TightVoters = numbered(5), numbered(3), 3
		}, admin.HealthUnavailable, []string{admin.ReasonRoom}},
		{"a lost node that votes", func(s *admin.Status) { s.Absentees = []admin.NodeRef{{Name: "n"}} }, admin.HealthDegraded, []string{admin.ReasonVote}},
		{"a resynced node", func(s *admin.Status) { s.PendingVoters = []admin.NodeRef{{Name: "n"}} }, admin.HealthDegraded, []string{admin.ReasonVotePending}},
		{"a slow machine", func(s *admin.Status) { s.Slow = []admin.NodeRef{{Name: "n"}} }, admin.HealthOK, []string{admin.ReasonSlow}},
		{"slots that nobody has room for", func(s *admin.Status) { s.Stores.Waiting = 1 }, admin.HealthDegraded, []string{admin.ReasonWaiting}},
		{"a fenced store", func(s *admin.Status) { s.Stores.Fenced = 1 }, admin.HealthDegraded, []string{admin.ReasonStoreFenced}},
		{"so many that nothing is taken", func(s *admin.Status) {
			s.Stores.Fenced, s.Groups.WithoutMargin, s.Groups.Refusing = 6, 4, true
		}, admin.HealthUnavailable, []string{admin.ReasonStoreFenced, admin.ReasonWithoutMargin}},
		{"a full drive", func(s *admin.Status) { s.Stores.Full = 1 }, admin.HealthDegraded, []string{admin.ReasonDrivesFull}},
		{"all drives full", func(s *admin.Status) { s.Stores.Full, s.Groups.Refusing = 6, true }, admin.HealthUnavailable, []string{admin.ReasonDrivesFull}},
		{"a drive at the chunk limit", func(s *admin.Status) {
			s.Stores.Add([]admin.Store{{State: admin.StoreUp, Chunks: admin.MaxDriveChunks}})
		}, admin.HealthOK, nil},
		{"a drive above it", func(s *admin.Status) {
			s.Stores.Add([]admin.Store{{State: admin.StoreUp, Chunks: admin.MaxDriveChunks + 1}})
		}, admin.HealthOK, []string{admin.ReasonDriveChunks}},
		{"drives that fill up", func(s *admin.Status) { s.Stores.Over90, s.Stores.Over80 = 1, 2 }, admin.HealthOK, []string{admin.ReasonDrivesFilling}},
		{"a further drive that was never there", func(s *admin.Status) { s.Stores.NoDrives = 1 }, admin.HealthDegraded, []string{admin.ReasonStoreDown}},
		{"a wrong clock", func(s *admin.Status) { s.WrongClocks = []admin.WrongClock{{AheadSeconds: -7200}} }, admin.HealthDegraded, []string{admin.ReasonClock}},
		{"clocks of which none is right", func(s *admin.Status) { s.ClocksDiffer = true }, admin.HealthDegraded, []string{admin.ReasonClock}},
		{"one group unreadable, others thin", func(s *admin.Status) {
			s.Groups.Unreadable, s.Groups.WithoutMargin = 1, 2
		}, admin.HealthUnavailable, []string{admin.ReasonUnreadable, admin.ReasonWithoutMargin}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			s := sound
			tc.change(&s)
			Assess(&s)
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
	part := func(states ...admin.ChunkState) admin.PartReport {
		p := admin.PartReport{Part: admin.Part{Scheme: layout.Scheme{Data: 2, Parity: 1}}}
		for _, s := range states {
			p.Chunks = append(p.Chunks, admin.ChunkReport{State: s})
		}
		return p
	}
	whole := part(admin.ChunkOK, admin.ChunkOK, admin.ChunkOK)
	degraded := part(admin.ChunkOK, admin.ChunkCorrupt, admin.ChunkOK)
	unreadable := part(admin.ChunkUnavailable, admin.ChunkOK, admin.ChunkMissing)
	tests := []struct {
		name  string
		parts []admin.PartReport
		want  admin.PartState
	}{
		{"no parts", nil, admin.PartWhole},
		{"an empty part has no chunks", []admin.PartReport{{}}, admin.PartWhole},
		{"whole", []admin.PartReport{whole, whole}, admin.PartWhole},
		{"degraded", []admin.PartReport{degraded, whole}, admin.PartDegraded},
		{"unreadable", []admin.PartReport{degraded, unreadable, whole}, admin.PartUnreadable},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			r := admin.ObjectReport{Parts: tc.parts}
			r.Assess()
			if r.State != tc.want {
				t.Errorf("assess = %s, want %s", r.State, tc.want)
			}
		})
	}
}

func TestAStubIsNotReportedAsWhole(t *testing.T) {
	r := admin.ObjectReport{Stub: true}
	if r.Assess(); r.State != admin.PartNotCopied {
		t.Errorf("state %q", r.State)
	}
}

func numbered(n int) (nodes []admin.NodeRef) {
	for i := range n {
		nodes = append(nodes, admin.NodeRef{ID: layout.NodeID{byte(i + 1)}})
	}
	return nodes
}
