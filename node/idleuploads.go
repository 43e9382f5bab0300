package node

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func (n *Node) handleReceiving(_ context.Context, _ layout.NodeID, upload layout.UploadID) (bool, error) {
	return n.servesClients.Load() && n.objects.Receives(upload), nil
}

// anyReceiving reports whether a node may be receiving a part of an upload. That includes a node
// that runs but cannot tell, such as one of an older release.
func (n *Node) anyReceiving(ctx context.Context, upload layout.UploadID) bool {
	q := question[layout.UploadID, bool]{serviceUpload, n.handleReceiving, statusTimeout}
	return slices.Contains(fanout.Map(n.everybody(), func(node admin.NodeRef) bool {
		receiving, err := q.askOne(ctx, n, node.ID, upload)
		return receiving || err != nil && !errors.Is(err, errDown)
	}), true)
}
