// Package topology holds the registry's nodes, drives, placement groups, slots and events.
package topology

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Source has the topology of a replica.
type Source interface {
	Topology(context.Context) (Topology, error)
	LocalTopology() (Topology, uint64)
}

// Catalog has the commands and queries of this package.
type Catalog struct {
	db     *txn.Client
	source Source
}

// New returns the Catalog of a replica.
func New(db *txn.Client, source Source) *Catalog { return &Catalog{db, source} }
