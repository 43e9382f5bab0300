package admin

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

// Founding describes the cluster that an operator's bootstrap request creates.
type Founding struct {
	Cluster layout.ClusterID `json:"cluster_id"` // zero if it was not bootstrapped
	Nodes   []NodeRef        `json:"nodes"`
	// Before describes the previous owner of the responding node's directory, if there is any trace of one.
	Before string `json:"before,omitempty"`
}

// Bootstrap forms a cluster of the nodes that wait for one. Its request says whether this is a dry run.
var Bootstrap = changes[bool, Founding]("POST /v1/cluster", NoEvent, "bootstrap cluster", DryRunParam).parameter("dry_run,required").beforeStart()

// FoundCluster bootstraps a cluster from the node and all nodes that it sees. A dry run only lists them.
func (c *Client) FoundCluster(ctx context.Context, dryRun bool) (Founding, error) {
	return Bootstrap.Call(ctx, c, dryRun)
}
