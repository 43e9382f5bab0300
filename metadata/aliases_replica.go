package metadata

import (
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Types for buckets in replica mode. A replica is a read-only, exact copy of a bucket in another cluster. The
// types are documented in internal/catalog.
//
//nolint:revive // each is documented at its declaration
type (
	Checkpoint     = transfer.Checkpoint
	LinkSource     = transfer.LinkSource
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
	ReplicaAppend  = transfer.ReplicaAppend
	ReplicaLink    = transfer.ReplicaLink
)

// NewLinkSource returns a LinkSource that refers to the object version o. A ReplicaLink operation creates an
// object that reuses the stored data of such a version, so that the data need not be transferred again. If o is
// encrypted, dataKey is its data key, re-encrypted with the cluster's newest key-encryption key. If remove is
// true, the operation also deletes o, as a rename does.
func NewLinkSource(o Object, dataKey []byte, remove bool) (LinkSource, error) {
	return transfer.NewLinkSource(o, dataKey, remove)
}

// AppendedETag returns the ETag of an object after an append. `before` is the object's previous ETag, `part` is
// the ETag of the appended part, and `parts` is the number of parts after the append.
func AppendedETag(before string, part ETag, parts int) string {
	return objects.AppendedETag(before, part, parts)
}

// Errors about buckets in replica mode.
var (
	ErrReplicaBucket   = txn.ErrReplicaBucket
	ErrNotReplica      = txn.ErrNotReplica
	ErrOtherSource     = txn.ErrOtherSource
	ErrReplicaDiverged = txn.ErrReplicaDiverged
	ErrHistoryDiverged = txn.ErrHistoryDiverged
	ErrReplicated      = txn.ErrReplicated
)
