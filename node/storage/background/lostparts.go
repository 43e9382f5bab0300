package background

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/lost"
	"github.com/partstore/partstore/node/storage/statefile"
)

// lostFile is the file, in the data directory, that lists the lost parts which this node has found. A part is lost
// if too few of its chunks are intact to rebuild it.
const lostFile = "lost.json"

// openLostParts loads the list of lost parts from lostFile, and returns the worker that maintains it.
func (w *Work) openLostParts() *lost.Parts {
	file := filepath.Join(w.cfg.DataDir, lostFile)
	return lost.New(lost.Config{
		Registry: w.cfg.Registry, Engine: w.cfg.Engine, Holders: w.cfg.View.Holders, Interval: w.cfg.HealInterval, Heal: w.cfg.Suspects.read.Add, Logger: w.cfg.Logger,
		Corrupt: w.cfg.Suspects.corrupt.Add, Resolved: w.retryHealing,
		Load: func() ([]lost.Part, error) { return statefile.Read[[]lost.Part](file) },
		Save: func(parts []lost.Part) error { return statefile.SaveDurably(file, parts) },
	})
}

func (w *Work) retryHealing() {
	for _, d := range w.cfg.Drives.List() {
		if workers := d.Workers(); workers != nil {
			workers.Healer.RetrySoon()
		}
	}
}

// HandleLost serves calls.Lost, a request from another node. For each lost part that this node has recorded, it
// returns the ID of the upload that created the part. The caller uses those IDs to find the affected objects.
func (w *Work) HandleLost(context.Context, layout.NodeID, struct{}) ([]layout.UploadID, error) {
	if err := w.lostParts.Unread(); err != nil {
		return nil, fmt.Errorf("cannot read its list of lost parts: %w", err)
	}
	return w.lostParts.Uploads(), nil
}

// LostOn asks this or another node for its lost parts. It is a plan.LostLister.
func (w *Work) LostOn(ctx context.Context, node layout.NodeID) ([]layout.UploadID, error) {
	ask := calls.Question[struct{}, []layout.UploadID]{Service: calls.Lost, Local: w.HandleLost, Timeout: calls.StatusTimeout}
	return ask.AskOne(ctx, w.cfg.Calls, node, struct{}{})
}

// Readable reads a whole part, and reports whether that succeeded.
func (w *Work) Readable(ctx context.Context, part metadata.OwnedPart) bool {
	return w.lostParts.Readable(ctx, part)
}
