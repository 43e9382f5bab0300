package metadata

import "github.com/partstore/partstore/metadata/internal/catalog"

// Types for buckets in replica mode.
//
//nolint:revive // each is documented at its declaration
type (
	Checkpoint    = catalog.Checkpoint
	Receipt       = catalog.Receipt
	ReplicaReport = catalog.ReplicaReport
	ReplicaState  = catalog.ReplicaState
	ReplicaOp     = catalog.ReplicaOp
	ReplicaWrite  = catalog.ReplicaWrite
)

// The operations on a replica.
const (
	ReplicaPut     = catalog.ReplicaPut
	ReplicaUpdate  = catalog.ReplicaUpdate
	ReplicaDelete  = catalog.ReplicaDelete
	ReplicaRetain  = catalog.ReplicaRetain
	ReplicaRecover = catalog.ReplicaRecover
)

// Errors about buckets in replica mode.
var (
	ErrReplicaBucket   = catalog.ErrReplicaBucket
	ErrNotReplica      = catalog.ErrNotReplica
	ErrOtherSource     = catalog.ErrOtherSource
	ErrReplicaDiverged = catalog.ErrReplicaDiverged
	ErrHistoryDiverged = catalog.ErrHistoryDiverged
	ErrReplicated      = catalog.ErrReplicated
)
