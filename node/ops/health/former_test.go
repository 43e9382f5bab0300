package health

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func TestAFormerIdentitySharesNoHardwareWithItsSuccessor(t *testing.T) {
	drives := []admin.Store{{Duty: "in", Slots: 1, Volume: admin.DriveVolume{Disk: "sda"}}}
	nodes := []admin.Node{
		{ID: layout.NodeID{1}, Name: "node3", Host: "host", Stores: drives, Successor: layout.NodeID{2}},
		{ID: layout.NodeID{2}, Name: "node3", Host: "host", Stores: drives, Alive: true},
	}
	if sharing := admin.SharingOf(nodes); sharing != nil {
		t.Errorf("sharing = %+v", sharing)
	}
	if shown := admin.Machines(nodes); len(shown) != 1 || !shown[0].Alive || len(shown[0].Stores) != 2 {
		t.Errorf("machines = %+v", shown)
	}
}

func TestAFormerIdentityCountsAsAMissingVoter(t *testing.T) {
	voters := []admin.NodeRef{{ID: layout.NodeID{1}}, {ID: layout.NodeID{2}}, {ID: layout.NodeID{3}}}
	s := admin.Status{Voters: voters, Former: voters[:1], CannotVote: voters[:1], DataDir: "/data"}
	if got := registryTolerance(&s, nil); got != 0 {
		t.Errorf("the registry tolerates %d failures", got)
	}
	s.Down = voters[1:2]
	if got := recoverQuorum(&s); len(got) != 2 {
		t.Errorf("with one of three voters, the advice is %q", got)
	}
	if pair := (admin.Status{Voters: voters[2:], Copies: voters[:1], Former: voters[:1]}); !OthersDown(&pair) {
		t.Error("a former identity counts as the second copy of the registry")
	}
}
