// Package verify checks the registry's rows against each other, and writes and verifies backups.
package verify

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog has the commands and queries of this package.
type Catalog struct{ db *txn.Client }

// New returns the Catalog of a replica.
func New(db *txn.Client) *Catalog { return &Catalog{db} }
