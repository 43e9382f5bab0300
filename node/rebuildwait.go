package node

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/storage/rebuildwait"
)

// readyAndRebuilt is like Ready, but also fails while the data of a volume that this node replaces is being rebuilt.
func (n *Node) readyAndRebuilt(ctx context.Context) error {
	n.rebuildProbed.Store(true)
	if err := n.Ready(ctx); err != nil {
		return err
	}
	if reason := n.core.Load().rebuildWait.Reason(); reason != "" {
		return fmt.Errorf("waiting until its lost volume is rebuilt (%s); to override, run: partctl node skip-wait %s",
			reason, terminal.Word(n.cfg.Name))
	}
	return nil
}

func (c *core) newRebuildWait() *rebuildwait.Wait {
	return rebuildwait.New(rebuildwait.Config{
		Self: c.id, Name: c.cfg.Name, DataDir: c.cfg.DataDir, Now: time.Now, Logger: c.log,
		Probed: c.rebuildProbed.Load, Topology: c.registry.LocalTopology, View: c.view.Current, Swapped: c.driveManager.Swapped,
		Outlook: func(ctx context.Context) (rebuildwait.Outlook, bool) { return c.status.RebuildOutlook(ctx) },
		RestoreHold: func() bool {
			held, err := c.registry.VersionsHeld()
			return c.member.RestoreHold() || err == nil && held
		},
	})
}
