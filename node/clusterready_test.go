package node

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestAMissingSecondCopyIsKnownBeforeAWriteFails(t *testing.T) {
	online, offline := metadata.Server{Node: layout.NodeID{1}, Backs: true}, metadata.Server{Node: layout.NodeID{2}, Backs: true}
	view := &layout.View{Nodes: map[layout.NodeID]layout.NodeState{online.Node: {Alive: true}}}
	for name, tc := range map[string]struct {
		registry metadata.Status
		lacks    bool
	}{
		"single node":   {metadata.Status{}, false},
		"other offline": {metadata.Status{Servers: []metadata.Server{offline}}, true},
		"with a mirror": {metadata.Status{Servers: []metadata.Server{offline}, Mirror: "/mnt/b"}, false},
		"three nodes":   {metadata.Status{Servers: []metadata.Server{offline, online}}, false},
		"other resyncs": {metadata.Status{Servers: []metadata.Server{online}, Alone: true}, true},
	} {
		if got := lacksSecondCopy(tc.registry, view); got != tc.lacks {
			t.Errorf("%s: %t, want %t", name, got, tc.lacks)
		}
	}
}
