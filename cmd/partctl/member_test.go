package main

import (
	"context"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// racedCluster changes its membership just before the first decision arrives.
type racedCluster struct {
	*fakeCluster
	race func()
}

func (r *racedCluster) ChangeMembers(ctx context.Context, c metadata.MembersChange) error {
	if r.race != nil {
		r.race()
		r.members.Version++
		r.race = nil
	}
	return r.fakeCluster.ChangeMembers(ctx, c)
}

func TestAMemberChangeYieldsOnlyToAnotherOperator(t *testing.T) {
	tests := []struct {
		name, desiredRole, version string
		status, changes            int
	}{
		{"the leader changed a vote", "none", "0", 0, 1},
		{"an operator decided", "no-vote", "0", 1, 0},
		{"the command names a version", "none", "7", 1, 0},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			f := newFakeCluster()
			raced := &racedCluster{f, func() { f.members.Members[2].Wish = tc.desiredRole }}
			status, _, stderr := partctl(t, raced, "member", "remove", "node2", "--yes", "--version", tc.version)
			if status != tc.status || len(f.changes) != tc.changes {
				t.Errorf("status %d after %d changes, want %d after %d: %s", status, len(f.changes), tc.status, tc.changes, stderr)
			}
		})
	}
}

// threeVoters is a cluster whose third node is drained.
type threeVoters struct{ *fakeCluster }

func (c threeVoters) Nodes(context.Context) (nodes []admin.Node, _ error) {
	for _, m := range c.members.Members {
		nodes = append(nodes, admin.Node{ID: m.ID, Name: m.Name, Alive: true, Role: m.Role, AppliedIndex: new(uint64)})
	}
	return nodes, nil
}

func TestAPreviewRefusesWhatTheLeaderWould(t *testing.T) {
	for _, command := range []string{"node decommission node3", "member remove node3"} {
		f := newFakeCluster()
		f.members.Members = f.members.Members[:3]
		if status, stdout, stderr := partctl(t, threeVoters{f}, strings.Fields(command)...); status != 4 || stdout != "" ||
			!strings.Contains(stderr, "it would leave 1 of 3 voters") {
			t.Errorf("%s: status %d: %s%s", command, status, stdout, stderr)
		}
		if status, _, stderr := partctl(t, threeVoters{f}, strings.Fields(command+" --force")...); status != 0 || len(f.changes) > 0 {
			t.Errorf("%s --force: status %d after %d changes: %s", command, status, len(f.changes), stderr)
		}
	}
}
