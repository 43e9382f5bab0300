package metadata

import (
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Types for buckets in replica mode.
//
//nolint:revive // each is documented at its declaration
type (
	Checkpoint     = transfer.Checkpoint
	Receipt        = objects.Receipt
	ReplicaReport  = transfer.ReplicaReport
	ReplicaState   = transfer.ReplicaState
	SourceDefaults = transfer.SourceDefaults
	ReplicaOp      = transfer.ReplicaOp
	ReplicaWrite   = transfer.ReplicaWrite
)

// The operations on a replica.
const (
	ReplicaPut     = transfer.ReplicaPut
	ReplicaUpdate  = transfer.ReplicaUpdate
	ReplicaDelete  = transfer.ReplicaDelete
	ReplicaRetain  = transfer.ReplicaRetain
	ReplicaRecover = transfer.ReplicaRecover
)

// Errors about buckets in replica mode.
var (
	ErrReplicaBucket   = txn.ErrReplicaBucket
	ErrNotReplica      = txn.ErrNotReplica
	ErrOtherSource     = txn.ErrOtherSource
	ErrReplicaDiverged = txn.ErrReplicaDiverged
	ErrHistoryDiverged = txn.ErrHistoryDiverged
	ErrReplicated      = txn.ErrReplicated
)
