package main

import (
	"context"
	"testing"

	"github.com/partstore/partstore/metadata"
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
