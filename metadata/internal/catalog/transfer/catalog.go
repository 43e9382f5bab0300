// Package transfer holds the commands that fill a bucket from elsewhere: migration, replicas and
// point-in-time restore.
package transfer

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog has the commands and queries of this package.
type Catalog struct{ db *txn.Client }

// New returns the Catalog of a replica.
func New(db *txn.Client) *Catalog { return &Catalog{db} }
