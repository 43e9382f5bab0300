// Package topology stores the cluster's nodes, drives, placement groups, slots and events in the registry, the
// metadata store that Raft replicates.
package topology

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Source provides the Topology, a snapshot of the nodes, drives and placement groups. The method Topology is a
// linearizable read. LocalTopology reads this node's copy of the registry, which may lag. It also returns a
// counter that increases with every change of the topology.
type Source interface {
	Topology(context.Context) (Topology, error)
	LocalTopology() (Topology, uint64)
}

// Catalog proposes the commands and runs the queries of this package.
type Catalog struct {
	db     *txn.Client
	source Source
}

// New returns a Catalog that reaches the registry through db.
func New(db *txn.Client, source Source) *Catalog { return &Catalog{db, source} }
