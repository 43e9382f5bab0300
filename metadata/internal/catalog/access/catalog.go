// Package access holds the registry's users, keys, policies, groups, identity providers and targets.
package access

import (
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Machine is the state machine up to this layer, which keeps no state besides its rows.
type Machine struct{ *topology.Machine }

// Catalog has the commands and queries of this package.
type Catalog struct {
	db *txn.Client

	keys, rootKeys, users txn.Cache[*Principal]
	expiries              txn.Cache[[]KeyExpiry]
	mentions              txn.Cache[*Mentions]
	providers             txn.Cache[*ProviderRoles]
}

// New returns the Catalog of a replica.
func New(db *txn.Client) *Catalog { return &Catalog{db: db} }
