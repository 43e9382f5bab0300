package operator

import (
	"context"

	"github.com/partstore/partstore/node/admin"
)

// Status implements admin.Service. It returns the status of the whole cluster.
func (o *Operator) Status(ctx context.Context) (admin.Status, error) {
	return o.open.Status.Status(ctx)
}

// Nodes implements admin.Service. It returns the status of each node and its drives.
func (o *Operator) Nodes(ctx context.Context) ([]admin.Node, error) {
	return o.open.Status.Nodes(ctx), nil
}

// Members implements admin.Service. It lists the members of the registry's Raft group.
func (o *Operator) Members(ctx context.Context) (admin.MemberList, error) {
	list, _, err := o.open.Status.MembersAndNodes(ctx)
	return list, err
}

// Look implements admin.Service. It collects the data for the status page: the cluster's status, and the traffic
// and background work of all nodes.
func (o *Operator) Look(ctx context.Context) (admin.Look, error) {
	return o.open.Status.Overview(ctx), nil
}
