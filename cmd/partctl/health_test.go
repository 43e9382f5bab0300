package main

import (
	"context"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

type pausedCluster struct{ *fakeCluster }

func (c pausedCluster) Status(ctx context.Context) (admin.Status, error) {
	s, err := c.fakeCluster.Status(ctx)
	s.RepairPaused = true
	return s, err
}

func TestAWarningFailsOnlyWithStrict(t *testing.T) {
	for command, want := range map[string]int{"health": 0, "health --strict": 3, "status": 0, "status --strict": 3} {
		status, stdout, _ := partctl(t, pausedCluster{newFakeCluster()}, strings.Fields(command)...)
		if status != want || !strings.Contains(stdout, "ok, but needs attention\n") || !strings.Contains(stdout, "partctl repair resume") {
			t.Errorf("%s: status %d, want %d:\n%s", command, status, want, stdout)
		}
	}
	if status, stdout, _ := partctl(t, newFakeCluster(), "health", "--strict"); status != 0 || !strings.HasPrefix(stdout, "ok\n") {
		t.Errorf("without a warning: status %d:\n%s", status, stdout)
	}
}
