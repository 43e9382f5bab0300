// Package maintenance implements the registry commands and scans that background work needs: healing and
// re-encoding parts, building the secondary index that speeds up lookups in the registry, and checking that chunks
// are unreferenced before they are deleted.
package maintenance

import (
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog proposes the commands and runs the queries of this package.
type Catalog struct {
	db     *txn.Client
	source topology.Source
}

// New returns a Catalog that reaches the registry through db.
func New(db *txn.Client, source topology.Source) *Catalog { return &Catalog{db, source} }
