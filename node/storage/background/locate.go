package background

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/peer/calls"
)

// Locate asks a drive of this or another node which of the chunks it has. It is a plan.Locator.
func (w *Work) Locate(ctx context.Context, drive layout.DriveID, ids []layout.ChunkID) ([]plan.Presence, error) {
	request := newChunkList(drive, ids)
	node := w.cfg.View.Current().Drives[drive].Node
	if node == w.cfg.Calls.Self {
		return w.HandleLocate(ctx, node, request)
	}
	return calls.Ask[[]plan.Presence](ctx, w.cfg.Calls, node, calls.Locate, request)
}

// HandleLocate serves calls.Locate from the drive's index, which is in memory.
func (w *Work) HandleLocate(_ context.Context, _ layout.NodeID, request chunkList) ([]plan.Presence, error) {
	if len(request.Chunks) > plan.MaxLocated {
		return nil, fmt.Errorf("cannot locate %d chunks; the maximum is %d", len(request.Chunks), plan.MaxLocated)
	}
	d, open := w.cfg.Drives.Get(request.Drive)
	if !open || !d.Present() {
		return nil, fmt.Errorf("drive %s: %w", request.Drive, chunkstore.ErrUnavailable)
	}
	damaged, allKnown := d.Workers().Healer.Damaged()
	unread := d.HasUnread()
	response := make([]plan.Presence, len(request.Chunks))
	for i, id := range request.ids() {
		switch size, found := d.Size(id); {
		case !found && unread: // the chunk may be in a file that the index lacks
			response[i] = plan.Unknown
		case !found:
			response[i] = plan.Absent
		case damaged[id]:
			response[i] = plan.Damaged
		case size < 0 || !allKnown:
			response[i] = plan.Unknown
		default:
			response[i] = plan.Present
		}
	}
	return response, nil
}
