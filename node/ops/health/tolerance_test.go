package health

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func TestFaultTolerance(t *testing.T) {
	six := []byte{1, 2, 3, 4, 5, 6}
	for _, tc := range []struct {
		name   string
		data   uint8
		nodes  []byte // of each slot of one group; 0 is offline
		voters int
		change func(*admin.Status)
		want   string
	}{
		{"one drive", 1, []byte{1}, 1, nil, "none. A drive failure will lose data."},
		{"a mirror", 1, []byte{1, 1}, 1, func(s *admin.Status) { s.Mirror = "/mnt/drive2" }, "1 drive, but not a whole node."},
		{"no mirror of the registry", 1, []byte{1, 1}, 1, nil, "none. A failure of the drive that holds the registry will lose data."},
		{"two nodes", 1, []byte{1, 2}, 1, func(s *admin.Status) { s.Voters[0].Name, s.Copies = "node1", make([]admin.NodeRef, 1) },
			"1 drive or 1 node. If you lose the data directory of node1, you must recover the registry."},
		{"three nodes", 2, six[:3], 3, nil, "1 drive or 1 node."},
		{"a voter's registry has failed", 2, six[:3], 3, func(s *admin.Status) { s.Voters[0].Name, s.CannotVote = "node1", s.Voters[:1] },
			"none. Another drive failure can leave the registry without a quorum."},
		{"three nodes of two drives", 4, []byte{1, 1, 2, 2, 3, 3}, 3, nil,
			"1 drive or 1 node. The registry is the limit; the chunks alone tolerate 2 drive failures."},
		{"five nodes", 4, []byte{1, 1, 2, 3, 4, 5}, 5, nil, "2 drives or 1 node."},
		{"two of five voters are lost", 2, six[:3], 5, func(s *admin.Status) { s.CannotVote = s.Voters[3:] },
			"none. Another drive failure can leave the registry without a quorum."},
		{"six nodes", 4, six, 5, nil, "2 drives or 2 nodes."},
		{"six nodes in zones", 4, six, 5, func(s *admin.Status) { s.Survives = "zone" }, "2 drives, 2 nodes or 1 zone."},
		{"one is down", 4, []byte{1, 2, 3, 4, 5, 0}, 5, nil, "1 drive or 1 node."},
		{"two are down", 4, []byte{1, 2, 3, 4, 0, 0}, 5, nil, "none. A drive failure will lose data."},
		{"three are down", 4, []byte{1, 2, 3, 0, 0, 0}, 5, nil, "none. Some data cannot be read now."},
		{"a part lacks a chunk", 4, six, 5, func(s *admin.Status) {
			s.Margins.BySpare = []admin.SpareCount{{Spare: 1, Parts: 1}, {Spare: 2, Parts: 99}}
		}, "1 drive or 1 node."},
		{"a drive is unchecked", 4, six, 5, func(s *admin.Status) { s.Upkeep.DrivesUnchecked = make(admin.Lapses, 1) },
			"2 drives or 2 nodes. It may be less, because some drives are not checked yet."},
		{"a part lacks two", 4, six, 5, func(s *admin.Status) { s.Margins.BySpare = []admin.SpareCount{{Spare: 0, Parts: 1}} }, "none. A drive failure will lose data."},
	} {
		g := layout.Group{Purpose: layout.Purpose{Scheme: layout.Scheme{Data: tc.data, Parity: uint8(len(tc.nodes)) - tc.data}}}
		v := &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}
		for i, node := range tc.nodes {
			id := layout.DriveID{byte(i + 1)}
			g.Slots, v.Drives[id] = append(g.Slots, id), layout.DriveStatus{ID: id, Node: layout.NodeID{node}, Alive: node > 0, Writable: node > 0}
		}
		v.Groups = []layout.Group{g}
		s := admin.Status{Groups: admin.CountGroups(v), Survives: min(v.Survives(), layout.LevelNode).String(), Voters: numbered(tc.voters)}
		if tc.change != nil {
			tc.change(&s)
		}
		if CountTolerance(&s, v); FaultTolerance(&s) != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, FaultTolerance(&s), tc.want)
		}
	}
}

func TestAFullSystemDiskWarnsAboutTheQuorum(t *testing.T) {
	s := admin.Status{Leader: &admin.NodeRef{}, Groups: admin.GroupCounts{Total: 1}, Voters: numbered(3)}
	s.Tight, s.CannotVote = s.Voters[2:], s.Voters[2:]
	Assess(&s)
	if r := s.Reasons[0]; r.Code != admin.ReasonRoom || !strings.Contains(r.Message, "only 2 of 3 voters can vote, and the quorum needs 2") {
		t.Errorf("%+v", r)
	}
}
