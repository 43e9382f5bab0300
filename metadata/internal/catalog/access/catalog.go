// Package access stores users, access keys, policies, user groups, identity providers, KMS keys, and notification
// and replication targets in the registry, the metadata store that Raft replicates.
package access

import (
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Machine extends the registry's state machine with the methods of this package.
type Machine struct {
	*topology.Machine
	MaxRows int // MaxOfAKind; only tests change it

	// Counts has the numbers of rows, by the prefix of their keys. Only an exact one refuses a row, so no decision depends
	// on when a node has counted. Clear it when a batch is abandoned.
	Counts map[string]RowCount
}

// Catalog proposes the commands and runs the queries of this package.
type Catalog struct {
	db *txn.Client

	keys, rootKeys, users txn.Cache[*Principal]
	expiries              txn.Cache[[]KeyExpiry]
	mentions              txn.Cache[*Mentions]
	kmsKeys               txn.Cache[*KMSKey]
	providers             txn.Cache[*ProviderRoles]
}

// New returns a Catalog that reaches the registry through db.
func New(db *txn.Client) *Catalog { return &Catalog{db: db} }
