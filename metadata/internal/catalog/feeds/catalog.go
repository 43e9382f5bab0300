// Package feeds manages the consumers of change feeds: it subscribes, advances, pauses and trims them.
package feeds

import (
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog has the commands and queries of this package.
type Catalog struct {
	db      *txn.Client
	objects *objects.Catalog
}

// New returns the Catalog of a replica.
func New(db *txn.Client, below *objects.Catalog) *Catalog { return &Catalog{db, below} }
