package view

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Each letter is a node. All have one name, except x.
func TestWhichNodeANameMeans(t *testing.T) {
	for name, tc := range map[string]struct {
		started, online, removed, out, dead string
		together                            bool
		want                                string // pairs of a former identity and its successor
	}{
		"another name":              {started: "ax", online: "x"},
		"replaced":                  {started: "ab", online: "b", want: "ab"},
		"successor offline":         {started: "ab", want: "ab"},
		"replaced twice":            {started: "abc", online: "c", want: "ac bc"},
		"replaced twice, offline":   {started: "abc", want: "ac bc"},
		"back before retirement":    {started: "ba", online: "a", want: "ba"},
		"back after retirement":     {started: "ab", online: "a", removed: "a", out: "a", want: "ba"},
		"restored, not adopted":     {started: "ab", removed: "ab", out: "a", want: "ab"},
		"two machines":              {started: "ab", online: "ab", together: true},
		"the later one stops":       {started: "ab", online: "a"},
		"the earlier one stops":     {started: "ab", online: "b", together: true},
		"the earlier one is out":    {started: "ab", online: "b", together: true, out: "a", want: "ab"},
		"the later one is dead":     {started: "ab", dead: "b"},
		"the later one was removed": {started: "ab", removed: "b", out: "b"},
	} {
		s := succession{
			online:      func(id layout.NodeID) bool { return slices.Contains([]byte(tc.online), id[0]) },
			ranTogether: func(_, _ layout.NodeID) bool { return tc.together },
		}
		for i, letter := range tc.started {
			m := metadata.Member{ID: layout.NodeID{byte(letter)}, Name: "node3", Incarnation: layout.Incarnation(i + 1)}
			driveState := metadata.DriveState{Drive: layout.DriveID{byte(letter)}}
			switch {
			case letter == 'x':
				m.Name = "node4"
			case strings.ContainsRune(tc.out, letter):
				driveState.State = metadata.DriveOut
			case strings.ContainsRune(tc.dead, letter):
				driveState.State = metadata.DriveDead
			}
			s.Members, s.DriveStates = append(s.Members, m), append(s.DriveStates, driveState)
			s.Stores = append(s.Stores, metadata.Drive{ID: driveState.Drive, Node: m.ID})
			if !strings.ContainsRune(tc.removed, letter) {
				s.servers = append(s.servers, metadata.Server{Node: m.ID})
			}
		}
		want := map[layout.NodeID]layout.NodeID{}
		for pair := range strings.FieldsSeq(tc.want) {
			want[layout.NodeID{pair[0]}] = layout.NodeID{pair[1]}
		}
		if got := s.successors(); !maps.Equal(got, want) {
			t.Errorf("%s: successors = %v, want %v", name, got, want)
		}
	}
}
