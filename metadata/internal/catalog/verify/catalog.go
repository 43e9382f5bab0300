// Package verify checks that the rows of the registry, the cluster's metadata store, are consistent with each
// other. It also writes and verifies backups of the registry.
package verify

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog proposes the commands and runs the queries of this package.
type Catalog struct{ db *txn.Client }

// New returns a Catalog that reaches the registry through db.
func New(db *txn.Client) *Catalog { return &Catalog{db} }
