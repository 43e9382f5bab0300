package background

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/storage/repair"
)

// FreeAttempts runs repair.FreeAttempts on this node, unless the gate refuses. The node of each drive asks its own gate too.
func (w *Work) FreeAttempts(
	ctx context.Context, attempts map[layout.AttemptID]bool, since layout.RegistryTime,
) (map[layout.AttemptID]bool, error) {
	if err := w.cfg.Gate.MayFree(ctx); err != nil {
		return nil, err
	}
	cfg := repair.CollectorConfig{Queue: garbageQueue{w.cfg.Registry}, Drives: onlineHolders{chunkHolders{w}}, Logger: w.cfg.Logger}
	return repair.FreeAttempts(ctx, cfg, attempts, since)
}

// onlineHolders leaves the chunks of offline drives in the queue, without waiting for a response.
type onlineHolders struct{ chunkHolders }

func (w onlineHolders) Holder(l layout.Layout, i int) (layout.DriveID, bool) {
	drive, known := w.chunkHolders.Holder(l, i)
	return drive, known && (drive.IsZero() || w.cfg.View.Current().Drives[drive].Alive)
}
