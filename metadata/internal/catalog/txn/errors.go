package txn

import (
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Errors of the registry. A "not found" error is authoritative: the item did not exist in the cluster at some
// instant between the call and its return. If the node cannot determine that, it returns ErrUnavailable instead.
var (
	ErrBucketNotFound    = errors.New("bucket not found")
	ErrBucketExists      = errors.New("bucket exists")
	ErrBucketReplaced    = errors.New("bucket was deleted and created again during the request") // the request was authorized for the earlier bucket
	ErrBucketNotEmpty    = errors.New("bucket not empty")
	ErrUploadNotFound    = errors.New("upload not found")
	ErrObjectNotFound    = errors.New("object not found")
	ErrObjectChanged     = errors.New("object changed")      // the object has changed since the caller read it
	ErrPrecondition      = errors.New("precondition failed") // the object does not meet a condition such as If-Match
	ErrPartChanged       = errors.New("part changed")        // the part record was changed while the part was being re-encoded
	ErrPartNotFound      = errors.New("part not found")      // CompleteUpload lists a part that was never committed
	ErrPartMismatch      = errors.New("part ETag differs")   // CompleteUpload lists a part with the wrong ETag
	ErrPartTooSmall      = errors.New("part too small")      // a part other than the last is smaller than MinPartSize
	ErrNotAppendable     = errors.New("object is not appendable")
	ErrPosition          = errors.New("position is not the end of the object") // an append found that the object does not have the expected size, or has been replaced
	ErrObjectTooLarge    = errors.New("object too large")                      // the parts total more than MaxObjectSize
	ErrAttemptFenced     = errors.New("attempt fenced")                        // the upload of the part began too long ago, or its coordinator has restarted since
	ErrGroupsExist       = errors.New("groups exist")                          // another node created or added the placement groups first
	ErrIncarnationStale  = errors.New("incarnation is stale")                  // a delayed duplicate of a node's request for an incarnation number; the node has restarted since
	ErrUserNotFound      = errors.New("user not found")
	ErrUserExists        = errors.New("user exists")
	ErrUserInUse         = errors.New("user has access keys or buckets")
	ErrKeyNotFound       = errors.New("access key not found")
	ErrKeyExists         = errors.New("access key exists")
	ErrKeyChanged        = errors.New("access key was changed by another request")
	ErrDomainTaken       = errors.New("domain is bound to another bucket")
	ErrTooManyDomains    = errors.New("bucket has too many domains")
	ErrDriveStateChanged = errors.New("drive state was changed by another request")
	ErrSlotChanged       = errors.New("slot was reassigned by another request")
	ErrSlotsMoved        = errors.New("slots were reassigned during the upload") // too few of the part's chunks are on the drives that now hold their slots
	ErrClassChanged      = errors.New("storage class was changed by another request")
	ErrMembersChanged    = errors.New("membership was changed by another request")
	ErrMembersUnsafe     = errors.New("unsafe membership change")
	ErrRemoved           = errors.New("node was removed by an operator")
	ErrUnavailable       = errors.New("registry unavailable")                                // no leader, no quorum or a timeout; the outcome is unknown
	ErrFull              = fmt.Errorf("%w: too little free space", ErrUnavailable)           // the registry's disk is nearly full; deletes and aborts still work
	ErrOneCopy           = fmt.Errorf("%w: one of the two nodes is offline", ErrUnavailable) // no second node is available to store the Raft log, so client writes are refused
	ErrInvalid           = errors.New("invalid registry command")                            // indicates a bug in the caller
)

// Errors about users, named policies, user groups and identity providers.
var (
	ErrAccessChanged     = errors.New("user, policy, group or provider was changed by another request")
	ErrPolicyNotFound    = errors.New("policy not found")
	ErrPolicyExists      = errors.New("policy exists")
	ErrPolicyInUse       = errors.New("policy is in use")
	ErrUserGroupNotFound = errors.New("group not found")
	ErrUserGroupExists   = errors.New("group exists")
	ErrUserGroupInUse    = errors.New("group has members")
	ErrProviderNotFound  = errors.New("provider not found")
	ErrProviderExists    = errors.New("provider exists")
	ErrProviderInUse     = errors.New("provider is in use")
	ErrTooManyItems      = errors.New("the cluster has reached its limit of 100,000 items of this kind; delete some first")
	ErrIssuerTaken       = errors.New("another provider has this issuer")
	ErrRoleWithKeys      = errors.New("a role cannot have access keys")
	ErrRestrictedFixed   = errors.New("whether a user is restricted cannot change after creation")
)

// Errors about versions, object lock and quotas.
var (
	ErrVersionNotFound  = errors.New("version not found")
	ErrInvalidVersionID = errors.New("invalid version ID")       // malformed, or the bucket was never versioned
	ErrObjectLocked     = errors.New("object version is locked") // see LockedError
	ErrTooManyUploads   = errors.New("too many open uploads")
	ErrLockNotEnabled   = errors.New("object lock is not enabled on the bucket")
	ErrBucketState      = errors.New("object lock requires versioning to be enabled")
	ErrVersioned        = errors.New("cannot append to an object in a versioned bucket")
	ErrRetentionPast    = errors.New("the retain-until date must be in the future")
	ErrQuotaExceeded    = errors.New("quota exceeded")
	ErrBucketRestoring  = fmt.Errorf("%w: the bucket is being restored", ErrUnavailable)
	ErrRegistryHold     = errors.New("versions in buckets with object lock cannot be deleted after a registry restore, until an operator runs partctl registry release")
)

// Size limits of parts and objects. They match the limits of QingStor, one of the client APIs.
const (
	MinPartSize   = 4 << 20  // bytes; applies to every part of a completed upload except the last
	MaxPartSize   = 5 << 30  // bytes; also applies to an object that is stored as one part
	MaxObjectSize = 50 << 40 // bytes
)

// Errors of change feeds.
var (
	ErrFeedFull        = fmt.Errorf("%w: the bucket has too many undelivered notifications", ErrUnavailable)
	ErrConsumerChanged = errors.New("the consumer was changed or removed")
)

// Errors of migrations.
var (
	ErrBucketIndexing   = fmt.Errorf("%w: the bucket is being migrated, and its index is not complete yet", ErrUnavailable)
	ErrStub             = fmt.Errorf("%w: the object has not been copied from the source of its migration yet", ErrUnavailable)
	ErrMigrating        = errors.New("the bucket has a migration that is not finished")
	ErrNoMigration      = errors.New("migration not found")
	ErrMigrationChanged = errors.New("the migration has advanced or ended")
	ErrStubGone         = errors.New("the version was copied, overwritten or deleted")
	ErrStubsLeft        = errors.New("some versions have not been copied yet")
)

// ErrNoSlot means that a migration could not yet insert an object version between two other versions of its key.
// Versions are ordered by a number, and no number between the two was free. The command has renumbered some
// versions to make space, and must be repeated. The error is unrelated to the slots of placement groups.
var ErrNoSlot = errors.New("the older versions of the key are being renumbered")

// Errors about replicas, which are read-only buckets that replication fills from a source bucket in another
// cluster.
var (
	ErrReplicaBucket   = errors.New("the bucket is a replica, so only replication can write to it")
	ErrNotReplica      = errors.New("the bucket is not a replica")
	ErrOtherSource     = errors.New("the bucket is the replica of another source bucket")
	ErrReplicaDiverged = errors.New("the replica has a different version in this position")
	ErrReplicated      = errors.New("the bucket has a replication rule")
)

// ErrHistoryDiverged means that a replica refuses its source bucket, because the source may have lost changes that
// it had already sent. This happens, for example, if the source was restored from an older backup.
var ErrHistoryDiverged = errors.New("the source's history does not continue the one that the replica has seen")

// Errors of point-in-time restores.
var (
	ErrBeforeHorizon  = errors.New("the time is before the earliest exact restore time")
	ErrFutureRestore  = errors.New("the time is in the future")
	ErrNoRestore      = errors.New("restore not found")
	ErrRestoreChanged = errors.New("the restore has advanced or ended")
)

// Errors about targets, which are the configured destinations of notifications and replication, and the sources of
// migrations.
var (
	ErrTargetNotFound = errors.New("target not found")
	ErrTargetExists   = errors.New("target exists")
)

// Errors about the named keys of SSE-KMS.
var (
	ErrKMSKeyNotFound = errors.New("KMS key not found")
	ErrKMSKeyExists   = errors.New("KMS key exists")
	ErrKMSKeyDisabled = errors.New("KMS key is disabled")
)

// QuotaError is ErrQuotaExceeded with the limit that was reached. Its text is safe to show to any client that may
// write to the bucket: it reveals neither the owner nor the usage of other buckets.
type QuotaError struct {
	OfUser  bool // the limit belongs to the bucket's owner, not to the bucket
	Objects bool // the limit is on objects, not on bytes
	Limit   int64
	Records bool // the limit is on metadata records: versions, delete markers, open uploads or their parts
}

func (e *QuotaError) Error() string {
	quota, unit := "the bucket quota", "bytes"
	if e.OfUser {
		quota = "the bucket owner's user quota"
	}
	if e.Records {
		return fmt.Sprintf("This request would exceed the %d metadata records that %s allows. Remove delete markers and objects, or abort incomplete multipart uploads.", e.Limit, quota)
	}
	if e.Objects {
		unit = "objects"
	}
	return fmt.Sprintf("This request would exceed %s of %d %s. Noncurrent versions and incomplete multipart uploads count too.", quota, e.Limit, unit)
}

// Unwrap returns ErrQuotaExceeded.
func (e *QuotaError) Unwrap() error { return ErrQuotaExceeded }

func (e *QuotaError) Code(c *codec.Coder) {
	c.Bool(&e.OfUser)
	c.Bool(&e.Objects)
	c.Size(&e.Limit)
	CodeEnd(c, &e.Records, CodeFlag8)
}
