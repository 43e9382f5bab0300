package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// IndexBuild is the progress of building the registry's index. Until the index is complete,
// background tasks scan all objects and parts instead.
type IndexBuild struct {
	Rows uint64 `json:"rows"` // objects, versions, parts and garbage entries indexed so far
}

// Reindex starts to rebuild the registry's index.
var Reindex = changes[None, None]("POST /v1/registry/reindex", metadata.EventSettings, "rebuild the registry index")

// Reindex starts rebuilding the registry's index.
func (c *Client) Reindex(ctx context.Context) error {
	return Reindex.do(ctx, c, None{})
}
