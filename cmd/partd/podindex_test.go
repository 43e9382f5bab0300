package main

import (
	"testing"

	"github.com/partstore/partstore/node"
)

func TestAddedPodsOnlyJoin(t *testing.T) {
	for index, want := range map[string]int{"": 3, "0": 3, "2": 3, "3": 0, "5": 0} {
		if got := bootstrapExpectOfPod(node.Config{BootstrapExpect: 3, Seeds: []string{"peers:7072"}}, index); got != want {
			t.Errorf("pod %q expects %d nodes, want %d", index, got, want)
		}
	}
}
