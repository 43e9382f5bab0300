// Package feeds manages the consumers of change feeds. A change feed is the ordered list of a bucket's undelivered
// changes, and a consumer delivers it to one notification or replication target. The package adds, advances and
// pauses consumers, and deletes the entries that they have delivered.
package feeds

import (
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog proposes the commands and runs the queries of this package.
type Catalog struct {
	db      *txn.Client
	objects *objects.Catalog
}

// New returns a Catalog that reaches the registry through db. It uses the given objects.Catalog to look up
// buckets.
func New(db *txn.Client, below *objects.Catalog) *Catalog { return &Catalog{db, below} }
