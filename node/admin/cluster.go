package admin

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

// ClusterService makes clusters.
type ClusterService interface {
	// FoundCluster has a node without a cluster found one with all nodes it sees, or
	// only says with which. If there is one, or may be, the error wraps ErrRefused.
	FoundCluster(ctx context.Context, dryRun bool) (Founding, error)
}

// Founding is a cluster that an operator wants, of the nodes that are there.
type Founding struct {
	Cluster layout.ClusterID `json:"cluster_id"` // zero if it was not founded
	Nodes   []NodeRef        `json:"nodes"`
	// Before says whose the asked node's directory was before, if there is a trace.
	Before string `json:"before,omitempty"`
}

var bootstrap = changes[bool, Founding]("POST /v1/cluster", noEvent, "bootstrap cluster", dryRunParam).parameter("dry_run,required").beforeStart()

// FoundCluster has a node without a cluster found one with all nodes it sees, or
// only says with which.
func (c *Client) FoundCluster(ctx context.Context, dryRun bool) (Founding, error) {
	return bootstrap.Call(ctx, c, dryRun)
}
