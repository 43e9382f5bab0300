package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func TestSlowLinksAreNamedOnce(t *testing.T) {
	slow := []admin.NodeRef{{ID: layout.NodeID{3}}, {ID: layout.NodeID{4}}}
	var out strings.Builder
	printSlowLinks(&out, []admin.Node{
		{ID: layout.NodeID{1}, Name: "a", Alive: true, SlowPeers: slow},
		{ID: layout.NodeID{2}, Name: "b", Alive: true, SlowPeers: slow},
		{ID: layout.NodeID{3}, Name: "c", Alive: true},
		{ID: layout.NodeID{4}, Name: "offline"},
	})
	if want := "\nSlow link: c is much slower than other nodes, as measured by a, b. Check its network link, its load and its drives.\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
