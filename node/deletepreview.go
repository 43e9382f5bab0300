package node

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/deletepreview"
	"github.com/partstore/partstore/node/peer/calls"
)

func (c *core) newPreviewer() deletepreview.Previewer {
	return deletepreview.Previewer{Registry: c.registry, Now: c.clock.Now, Garbage: c.background.GarbageWith, Backups: c.keptBackups}
}

// keptBackups calls handleKeptBackups on all nodes.
func (c *core) keptBackups(ctx context.Context, key string) ([]deletepreview.NodeBackups, []admin.Silent) {
	q := calls.Question[string, deletepreview.NodeBackups]{
		Service: calls.KeptBackups, Local: c.handleKeptBackups, Timeout: calls.StatusTimeout,
	}
	return q.AskAll(ctx, c.calls, c.view.Nodes(), key)
}

// handleKeptBackups serves calls.KeptBackups. It lists no backups if this node overrides the setting with the given key.
func (c *core) handleKeptBackups(_ context.Context, _ layout.NodeID, key string) (kept deletepreview.NodeBackups, err error) {
	own := c.settings.Explicit()
	kept = deletepreview.NodeBackups{Node: c.cfg.Name, Keep: c.pace.backupKeep.Get(), OwnKeep: own["backup_keep"] != ""}
	if c.backups != nil && own[key] == "" {
		kept.Made, err = c.backups.Made()
	}
	return kept, err
}
