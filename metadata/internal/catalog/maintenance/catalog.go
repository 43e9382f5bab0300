// Package maintenance holds the commands and scans of background work: healing, re-encoding, building
// the index and checking chunk references.
package maintenance

import (
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog has the commands and queries of this package.
type Catalog struct {
	db     *txn.Client
	source topology.Source
}

// New returns the Catalog of a replica.
func New(db *txn.Client, source topology.Source) *Catalog { return &Catalog{db, source} }
