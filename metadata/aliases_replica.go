package metadata

import "github.com/partstore/partstore/metadata/internal/catalog"

// Types for buckets in replica mode.
//
//nolint:revive // each is documented at its declaration
type (
	ReplicaOp    = catalog.ReplicaOp
	ReplicaWrite = catalog.ReplicaWrite
)

// The operations on a replica.
const (
	ReplicaPut    = catalog.ReplicaPut
	ReplicaUpdate = catalog.ReplicaUpdate
	ReplicaDelete = catalog.ReplicaDelete
)

// Errors about buckets in replica mode.
var (
	ErrReplicaBucket   = catalog.ErrReplicaBucket
	ErrNotReplica      = catalog.ErrNotReplica
	ErrOtherSource     = catalog.ErrOtherSource
	ErrReplicaDiverged = catalog.ErrReplicaDiverged
)
