package node

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/s3"
)

// minioPaths serves MinIO's health URLs, also while the node is starting.
func (n *Node) minioPaths() *s3.MinIOPaths {
	return &s3.MinIOPaths{
		Domains: front.NewDomains(slices.Concat(n.cfg.BaseDomains, n.cfg.CustomDomains, []string{"localhost"})),
		Ready:   n.Ready,
		LacksBucket: func(ctx context.Context, name string) bool {
			if !n.servesClients.Load() {
				return false
			}
			_, err := n.registry.BucketRights(ctx, name)
			return errors.Is(err, metadata.ErrBucketNotFound)
		},
	}
}
