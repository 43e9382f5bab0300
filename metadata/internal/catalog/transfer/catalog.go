// Package transfer implements the registry commands that fill a bucket with object versions from elsewhere:
// migration from another object store, replication from another cluster, and point-in-time restore from the
// bucket's own older versions.
package transfer

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog proposes the commands and runs the queries of this package.
type Catalog struct{ db *txn.Client }

// New returns a Catalog that reaches the registry through db.
func New(db *txn.Client) *Catalog { return &Catalog{db} }
