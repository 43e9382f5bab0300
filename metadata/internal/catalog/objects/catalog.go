// Package objects implements the registry's buckets, uploads, object versions, locks, quotas and garbage queue. It
// also records each change of an object in the bucket's change feed.
package objects

import (
	"sync"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog provides the commands and queries of this package.
type Catalog struct {
	db  *txn.Client
	hub Hub

	permissions txn.Cache[*BucketPermissions]
	encryption  txn.Cache[sse.Mode]
	limited     txn.Cache[bool]
	offsets     txn.Cache[PartOffsets] // where each part begins within its object; never invalidated, because those offsets do not change
	indexing    sync.Mutex             // held while offsets are computed, so that readers who arrive together share the work
}

// New returns a Catalog that reaches the registry through db.
func New(db *txn.Client) *Catalog {
	return &Catalog{db: db, hub: Hub{Signal: make(chan struct{}, 1), Listeners: map[string]map[*Listener]struct{}{}, Watchers: map[string]map[*Watcher]struct{}{}}}
}
