package catalog

import (
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

// Replica orders commands and holds the rows that result from them.
type Replica interface {
	txn.Replica
	topology.Source
}

// Embedded fields need different names.
type (
	topologyCatalog    = topology.Catalog
	accessCatalog      = access.Catalog
	objectsCatalog     = objects.Catalog
	feedsCatalog       = feeds.Catalog
	transferCatalog    = transfer.Catalog
	maintenanceCatalog = maintenance.Catalog
	verifyCatalog      = verify.Catalog
)

// Catalog has the commands and queries of the registry. It runs them on a Replica, and is safe for
// concurrent use. Methods with a context are linearizable unless they say otherwise.
type Catalog struct {
	db *txn.Client

	*topologyCatalog
	*accessCatalog
	*objectsCatalog
	*feedsCatalog
	*transferCatalog
	*maintenanceCatalog
	*verifyCatalog
}

// New returns the Catalog of a replica.
func New(r Replica) *Catalog {
	db := &txn.Client{Replica: r}
	o := objects.New(db)
	return &Catalog{db, topology.New(db, r), access.New(db), o, feeds.New(db, o), transfer.New(db), maintenance.New(db, r), verify.New(db)}
}

// HubOf returns the hub of a catalog's listeners and watchers.
func HubOf(r *Catalog) *objects.Hub { return objects.HubOf(r.objectsCatalog) }
