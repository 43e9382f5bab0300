package background

import (
	"context"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/lost"
	"github.com/partstore/partstore/node/internal/statefile"
)

const lostFile = "lost.json" // in the data directory

func (w *Work) openLostParts() *lost.Parts {
	file := filepath.Join(w.cfg.DataDir, lostFile)
	return lost.New(lost.Config{
		Registry: w.cfg.Registry, Engine: w.cfg.Engine, Holders: w.cfg.View.Holders, Interval: w.cfg.HealInterval, Heal: w.cfg.Suspects.read.Add, Logger: w.cfg.Logger,
		Save: func(parts []lost.Part) error { return statefile.SaveDurably(file, parts) },
	}, statefile.Load[[]lost.Part](w.cfg.Logger, file))
}

func (w *Work) HandleLost(context.Context, layout.NodeID, struct{}) ([]layout.UploadID, error) {
	return w.lostParts.Uploads(), nil
}
