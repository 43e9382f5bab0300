package node

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/calls"
)

// handleReceiving reports whether this node is receiving a part of a multipart upload right now.
// It handles the requests that anyReceiving sends.
func (c *core) handleReceiving(_ context.Context, _ layout.NodeID, upload layout.UploadID) (bool, error) {
	return c.objects.Receives(upload), nil
}

// anyReceiving reports whether any node may be receiving a part of a multipart upload right now. The worker that
// aborts idle uploads (Config.MaxUploadIdle) calls it, so that it does not abort an upload during a slow part. A
// node that is online but returns an error, such as one that runs an older release, is assumed to be receiving. An
// offline node is not.
func (c *core) anyReceiving(ctx context.Context, upload layout.UploadID) bool {
	q := calls.Question[layout.UploadID, bool]{Service: calls.Receiving, Local: c.handleReceiving, Timeout: calls.StatusTimeout}
	return slices.Contains(fanout.Map(c.view.Nodes(), func(node admin.NodeRef) bool {
		receiving, err := q.AskOne(ctx, c.calls, node.ID, upload)
		return receiving || err != nil && !errors.Is(err, calls.ErrDown)
	}), true)
}
