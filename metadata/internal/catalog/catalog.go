package catalog

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

// A Replica is one node's copy of the registry. It puts commands in order, applies them, and holds the resulting
// rows, which are the state machine's key-value pairs.
type Replica interface {
	txn.Replica
	topology.Source
}

// These aliases let Catalog embed several types that are all named Catalog.
type (
	topologyCatalog    = topology.Catalog
	accessCatalog      = access.Catalog
	objectsCatalog     = objects.Catalog
	feedsCatalog       = feeds.Catalog
	transferCatalog    = transfer.Catalog
	maintenanceCatalog = maintenance.Catalog
	verifyCatalog      = verify.Catalog
)

// Catalog provides the commands and queries of the registry. It runs them on a Replica, and is safe for concurrent
// use. Methods that take a context are linearizable unless their comment says otherwise.
type Catalog struct {
	db *txn.Client

	*topologyCatalog
	*accessCatalog
	*objectsCatalog
	*feedsCatalog
	*transferCatalog
	*maintenanceCatalog
	*verifyCatalog

	tableMemory *[txn.Tables]txn.Cache[int64]
}

// New returns the Catalog of a replica.
func New(r Replica) *Catalog {
	db := &txn.Client{Replica: r}
	o := objects.New(db)
	return &Catalog{
		db, topology.New(db, r), access.New(db), o, feeds.New(db, o), transfer.New(db), maintenance.New(db, r), verify.New(db),
		new([txn.Tables]txn.Cache[int64]),
	}
}

// HubOf returns the Hub of r, which notifies subscribers within this process of committed object changes.
func HubOf(r *Catalog) *objects.Hub { return objects.HubOf(r.objectsCatalog) }

// CatchUp returns once this node's rows show every change that was acknowledged before the call.
func (r *Catalog) CatchUp(ctx context.Context) error { return r.db.Replica.Sync(ctx) }
