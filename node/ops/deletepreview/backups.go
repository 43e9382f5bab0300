package deletepreview

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// NodeBackups describes the automatic registry backups of one node.
type NodeBackups struct {
	Node string      `json:"node"`
	Made []time.Time `json:"made"` // oldest first
	Keep int         `json:"keep"`

	OwnKeep bool `json:"own_keep,omitempty"` // the node overrides the cluster's backup_keep
}

func (p Previewer) fewerBackups(ctx context.Context, from, to int) string {
	if to >= from {
		return ""
	}
	lost := p.lostBackups(ctx, "backup_keep", func(b NodeBackups) int { return len(b.Made) - to })
	return lost.after("the oldest registry backups would be deleted")
}

// shorterHistory describes the backups that are older than the history that the new interval keeps. A node's newest backup
// does not count, because the next one supersedes it.
func (p Previewer) shorterHistory(ctx context.Context, from, to *clustersettings.Values) string {
	if to.BackupInterval >= from.BackupInterval {
		return ""
	}
	now := p.Now()
	lost := p.lostBackups(ctx, "backup_interval", func(b NodeBackups) int {
		if to.BackupKeep != from.BackupKeep && !b.OwnKeep {
			b.Keep = to.BackupKeep
		}
		covered := func(made time.Time) bool { return int(now.Sub(made)/to.BackupInterval) < b.Keep }
		if first := slices.IndexFunc(b.Made, covered); first >= 0 {
			return first
		}
		return len(b.Made) - 1
	})
	return lost.after("new registry backups would replace older ones sooner, unless you raise backup_keep first")
}

// lostBackups lists the nodes that would lose backups. The function oldest returns how many a node loses.
func (p Previewer) lostBackups(ctx context.Context, key string, oldest func(NodeBackups) int) (lost examples) {
	nodes, silent := p.Backups(ctx, key)
	for _, b := range nodes {
		if n := oldest(b); n > 0 {
			lost.add("%d of %d on %s, made until %s", n, len(b.Made), b.Node, b.Made[n-1].UTC().Format(time.RFC3339))
		}
	}
	for _, node := range silent {
		lost.add("an unknown number on %s (%s)", node.Name, node.Why)
	}
	return lost
}
