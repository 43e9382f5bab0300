package admin

import (
	"context"
	"net/http"
)

// IndexService rebuilds the registry's index.
type IndexService interface {
	// Reindex deletes the index on every node. The leader then builds it again in the background.
	Reindex(ctx context.Context) error
}

// IndexBuild is the progress of building the registry's index. Until the index is complete,
// background tasks scan all objects and parts instead.
type IndexBuild struct {
	Rows uint64 `json:"rows"` // objects, versions, parts and garbage entries indexed so far
}

// Reindex starts rebuilding the registry's index.
func (c *Client) Reindex(ctx context.Context) error {
	return c.call(ctx, "POST /v1/registry/reindex", nil, nil)
}

func (h *handler) reindex(r *http.Request) (any, error) {
	if h.index == nil {
		return noRoute(r)
	}
	return nil, h.index.Reindex(r.Context())
}
