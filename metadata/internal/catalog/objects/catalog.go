// Package objects holds the registry's buckets, uploads, versions, locks, quotas and garbage, and
// writes the feed entries of their changes.
package objects

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Catalog has the commands and queries of this package.
type Catalog struct {
	db  *txn.Client
	hub Hub

	rights            txn.Cache[*BucketRights]
	encrypts, limited txn.Cache[bool]
	offsets           txn.Cache[PartOffsets] // always of generation 0
}

// New returns the Catalog of a replica.
func New(db *txn.Client) *Catalog {
	return &Catalog{db: db, hub: Hub{Signal: make(chan struct{}, 1), Listeners: map[string]map[*Listener]struct{}{}, Watchers: map[string]map[*Watcher]struct{}{}}}
}
