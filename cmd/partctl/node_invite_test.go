package main

import (
	"strings"
	"testing"
)

func TestInviteTellsASingleNodeThatBackupsChange(t *testing.T) {
	for _, nodes := range []int{1, 2} {
		f := newFakeCluster()
		f.members.Members = f.members.Members[:nodes]
		if status, out, _ := partctl(t, f, "node", "invite"); status != 0 || strings.Contains(out, "backup create") != (nodes == 1) {
			t.Errorf("%d nodes: status %d, %s", nodes, status, out)
		}
	}
}
