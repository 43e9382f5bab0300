package node

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/auth/transit"
)

// These aliases let other modules name the internal types in this package's API.
type (
	// Scheme is an erasure coding scheme, such as Scheme{Data: 4, Parity: 2}.
	Scheme = layout.Scheme

	// VaultConfig is the type of Config.Vault: the address and credentials of a Vault or OpenBao server.
	VaultConfig = transit.Config

	// ClusterID identifies a cluster.
	ClusterID = layout.ClusterID
)
