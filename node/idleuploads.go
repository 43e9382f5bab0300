package node

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// handleReceiving reports whether this node is receiving a part of the given multipart upload right now. It
// handles the requests that anyReceiving sends.
func (c *core) handleReceiving(_ context.Context, _ layout.NodeID, upload layout.UploadID) (bool, error) {
	return c.objects.Receives(upload), nil
}

// anyReceiving asks all nodes whether they are receiving a part of the given multipart upload right now, and
// reports whether any of them may be. The worker that aborts idle uploads (Config.MaxUploadIdle) calls it, so that
// an upload is not aborted while a part is arriving slowly.
//
// A node that is online but returns an error, for example because it runs an older release, is assumed to be
// receiving. An offline node is assumed not to be receiving.
func (c *core) anyReceiving(ctx context.Context, upload layout.UploadID) bool {
	q := calls.Question[layout.UploadID, bool]{Service: calls.Receiving, Local: c.handleReceiving, Timeout: calls.StatusTimeout}
	return slices.Contains(fanout.Map(c.view.Nodes(), func(node admin.NodeRef) bool {
		receiving, err := q.AskOne(ctx, c.calls, node.ID, upload)
		return receiving || err != nil && !errors.Is(err, calls.ErrDown)
	}), true)
}
