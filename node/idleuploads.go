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

func (c *core) handleReceiving(_ context.Context, _ layout.NodeID, upload layout.UploadID) (bool, error) {
	return c.objects.Receives(upload), nil
}

// anyReceiving reports whether a node may be receiving a part of an upload. That includes a node
// that runs but cannot tell, such as one of an older release.
func (c *core) anyReceiving(ctx context.Context, upload layout.UploadID) bool {
	q := calls.Question[layout.UploadID, bool]{Service: calls.Receiving, Local: c.handleReceiving, Timeout: calls.StatusTimeout}
	return slices.Contains(fanout.Map(c.view.Nodes(), func(node admin.NodeRef) bool {
		receiving, err := q.AskOne(ctx, c.calls, node.ID, upload)
		return receiving || err != nil && !errors.Is(err, calls.ErrDown)
	}), true)
}
