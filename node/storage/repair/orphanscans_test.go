package repair

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// forBothScans runs a test with a Walker, as on a node, and with the scan of labels that Orphans uses without one.
func forBothScans(t *testing.T, test func(t *testing.T, walks bool)) {
	t.Run("walker", func(t *testing.T) { test(t, true) })
	t.Run("labels", func(t *testing.T) { test(t, false) })
}

// benchRecords joins the fake registries of an Orphans and a Healer into WalkRecords.
type benchRecords struct {
	Records
	parts PartRecords
}

func (r benchRecords) ReadLayouts(after *metadata.OwnedPart, page []metadata.OwnedPart) (int, error) {
	parts, err := r.parts.AllParts(after, len(page))
	return copy(page, parts), err
}

func (benchRecords) PendingParts(layout.GroupID, uint8, *metadata.OwnedPart, int) ([]metadata.OwnedPart, bool, error) {
	return nil, false, nil
}

// addWalker gives a drive a Walker of its own, as on a node with one drive.
func addWalker(h *Healer, o *Orphans) {
	w := NewWalker(WalkerConfig{
		Records: benchRecords{o.cfg.Records, h.cfg.Records}, Garbage: h.cfg.Records, View: h.cfg.View, Now: h.cfg.Now,
		Owner: o.cfg.Owner, Interval: time.Hour, Logger: o.cfg.Logger,
	})
	w.Add(h, o, func() int { return len(h.cfg.Store.Index(layout.ChunkID{}, walkPage)) })
}

// startWalker runs the Walker of o, if it has one, until stop is called.
func startWalker(t *testing.T, o *Orphans) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	if o.walker != nil {
		running.Go(func() { _ = o.walker.Run(ctx) }) // always nil
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// sweepOrphans performs one pass. The Walker runs only meanwhile, so a test can change its records between passes.
func sweepOrphans(t *testing.T, o *Orphans) (Pass, error) {
	stop := startWalker(t, o)
	defer stop()
	return o.Sweep(t.Context())
}
