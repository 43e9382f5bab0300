package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// RunScrub implements admin.Service.
func (o operator) RunScrub(ctx context.Context, id layout.StoreID) error {
	t, err := o.registry.Topology(ctx)
	if err != nil {
		return err
	}
	s, known := t.Store(id)
	if !known {
		return fmt.Errorf("%w: drive %s", admin.ErrNotFound, id)
	}
	if s.Node == o.id {
		_, err = o.handleScrub(ctx, o.id, scrubRequest{id})
	} else {
		_, err = ask[struct{}](ctx, o.Node, s.Node, serviceScrub, scrubRequest{id})
	}
	if err != nil {
		return fmt.Errorf("%w: drive %s: %w", admin.ErrUnavailable, id, err)
	}
	return nil
}

// scrubRequest asks the node of a store to read it in full now.
type scrubRequest struct {
	Store layout.StoreID `json:"store"`
}

func (n *Node) handleScrub(_ context.Context, _ layout.NodeID, req scrubRequest) (struct{}, error) {
	s, ours := n.localStore(req.Store)
	if !ours {
		return struct{}{}, errors.New("it is not open")
	}
	s.scrub.Hurry()
	return struct{}{}, nil
}
