package upgrade

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestOnlyAReplacedNodeIsAFormerIdentity(t *testing.T) {
	old, successor := layout.NodeID{1}, layout.NodeID{2}
	oldDrive, newDrive := layout.StoreID{1}, layout.StoreID{2}
	type state struct {
		metadata.Topology
		server metadata.Server
		online map[layout.NodeID]bool
	}
	for name, change := range map[string]func(*state){
		"replaced":          func(*state) {},
		"voter":             func(s *state) { s.server.Voter = true },
		"online":            func(s *state) { s.online[old] = true },
		"not registered":    func(s *state) { s.Members = s.Members[1:] },
		"no successor":      func(s *state) { s.Members[1].Name = "node4" },
		"successor offline": func(s *state) { s.online[successor] = false },
		"drive only out":    func(s *state) { s.Duties[0].State = metadata.DutyOut },
		"holds a slot":      func(s *state) { s.Groups[0].Slots[0] = oldDrive },
		"rebuilding":        func(s *state) { s.Groups[0].Moves = []layout.Move{{Former: oldDrive}} },
	} {
		s := state{server: metadata.Server{Node: old}, online: map[layout.NodeID]bool{successor: true}}
		s.Members = []metadata.Member{{ID: old, Name: "node3"}, {ID: successor, Name: "node3"}}
		s.Stores = []metadata.Store{{ID: oldDrive, Node: old}, {ID: newDrive, Node: successor}}
		s.Duties = []metadata.Duty{{Store: oldDrive, State: metadata.DutyDead}}
		s.Groups = []layout.Group{{Slots: []layout.StoreID{newDrive}}}
		change(&s)
		got := isFormerIdentity(s.server, s.Topology, func(node layout.NodeID) bool { return s.online[node] })
		if want := name == "replaced"; got != want {
			t.Errorf("%s: isFormerIdentity = %t, want %t", name, got, want)
		}
	}
}
