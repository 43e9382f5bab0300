package main

import (
	"testing"

	"github.com/partstore/partstore/node"
)

func TestAddedPodsOnlyJoin(t *testing.T) {
	for index, want := range map[string]int{"": 3, "0": 3, "2": 3, "3": 0, "5": 0} {
		got := asPod(node.Config{BootstrapExpect: 3, Seeds: []string{"peers:7072"}}, index)
		if got.BootstrapExpect != want || got.SeedsAreRunning != (index != "") {
			t.Errorf("pod %q expects %d nodes, want %d; waits for its seeds: %t", index, got.BootstrapExpect, want, got.SeedsAreRunning)
		}
	}
}
