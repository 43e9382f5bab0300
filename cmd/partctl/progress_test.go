package main

import (
	"context"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

type clusterWithStatus struct {
	*fakeCluster
	status admin.Status
}

func (c *clusterWithStatus) Status(context.Context) (admin.Status, error) { return c.status, nil }

func rebuildingCluster(t *testing.T) *clusterWithStatus {
	c := &clusterWithStatus{fakeCluster: newFakeCluster()}
	c.status, _ = c.fakeCluster.Status(t.Context())
	c.status.Groups.Moving = 3
	c.status.Traffic = &admin.Traffic{Load: admin.Load{Requests: 12, BytesIn: 1 << 20}, Nodes: c.status.Nodes.Up}
	c.status.Work = []admin.Work{{Kind: "move", What: "rebuilding", Unit: "bytes", Done: 2 << 40, Left: 3 << 40, SecondsLeft: new(3 * 3600.0)}}
	c.status.Rebuilds = []admin.Rebuild{{Node: c.status.Node, Dir: "/mnt/\x1b[2J\n" + strings.Repeat("long", 4), TotalBytes: 5 << 40, LeftBytes: 3 << 40, Restores: true}}
	return c
}

func TestCommandsShowWhatIsLeft(t *testing.T) {
	for _, command := range []string{"status", "repair status", "wait --for clean --timeout 0"} {
		_, out, errs := partctl(t, rebuildingCluster(t), strings.Fields(command)...)
		if all := out + errs; !strings.Contains(all, "rebuilding: 40 %, 3.0 TiB and 3 hours left") || strings.Contains(all, "\x1b") {
			t.Errorf("%s:\n%s", command, all)
		}
	}
}

func TestStatusFitsTheScreen(t *testing.T) {
	c := rebuildingCluster(t)
	c.status.Version = strings.Repeat("a long version ", 20)
	health.Assess(&c.status)
	var screen strings.Builder
	printStatus(narrowWriter{&screen}, c.status)
	out := screen.String()
	for line := range strings.SplitSeq(out, "\n") {
		if len(line) > 100 {
			t.Errorf("%d columns: %s", len(line), line)
		}
	}
	if !strings.Contains(out, "12.0 requests/s, 1.0 MiB/s in, 0 B/s out\n") {
		t.Errorf("no traffic:\n%s", out)
	}
}

func TestStatusDoesNotCallAnOlderNodeIdle(t *testing.T) {
	if _, out, _ := partctl(t, newFakeCluster(), "status"); !strings.Contains(out, "not reported by this node") {
		t.Error(out)
	}
}
