package background

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/repair"
)

// prefetch asks a drive of this or another node to read the given chunks into the page cache. It waits until the
// drive has been given the request, but not until the data has been read.
func (w *Work) prefetch(ctx context.Context, drive layout.DriveID, ids []layout.ChunkID) error {
	if d, ours := w.cfg.Drives.Get(drive); ours {
		done := make(chan struct{})
		go func() {
			defer close(done)
			d.Prefetch(ctx, ids)
		}()
		select {
		case <-done:
		case <-ctx.Done(): // stop waiting, so that a hung drive d cannot block the healer of another drive
		}
		return ctx.Err()
	}
	_, err := calls.Ask[struct{}](ctx, w.cfg.Calls, w.cfg.View.Current().Drives[drive].Node, calls.Prefetch, newChunkList(drive, ids))
	return err
}

// HandlePrefetch serves calls.Prefetch. The request is only a hint, so it succeeds even if the drive is not open.
func (w *Work) HandlePrefetch(ctx context.Context, _ layout.NodeID, request chunkList) (struct{}, error) {
	if len(request.Chunks) > repair.MaxPrefetchChunks {
		return struct{}{}, fmt.Errorf("cannot prefetch %d chunks; the maximum is %d", len(request.Chunks), repair.MaxPrefetchChunks)
	}
	if d, ours := w.cfg.Drives.Get(request.Drive); ours {
		d.Prefetch(ctx, request.ids())
	}
	return struct{}{}, nil
}
