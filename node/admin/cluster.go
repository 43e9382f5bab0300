package admin

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

// ClusterService bootstraps clusters.
type ClusterService interface {
	// FoundCluster bootstraps a cluster from this node and all nodes that it sees. A dry run only lists them. If a cluster
	// exists or may exist, the error wraps ErrRefused.
	FoundCluster(ctx context.Context, dryRun bool) (Founding, error)
}

// Founding describes the cluster that an operator's bootstrap request creates.
type Founding struct {
	Cluster layout.ClusterID `json:"cluster_id"` // zero if it was not bootstrapped
	Nodes   []NodeRef        `json:"nodes"`
	// Before describes the previous owner of the responding node's directory, if there is any trace of one.
	Before string `json:"before,omitempty"`
}

var bootstrap = changes[bool, Founding]("POST /v1/cluster", noEvent, "bootstrap cluster", dryRunParam).parameter("dry_run,required").beforeStart()

// FoundCluster bootstraps a cluster from the node and all nodes that it sees. A dry run only lists them.
func (c *Client) FoundCluster(ctx context.Context, dryRun bool) (Founding, error) {
	return bootstrap.Call(ctx, c, dryRun)
}
