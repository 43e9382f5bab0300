package catalog

import (
	"errors"
	"fmt"
)

// Errors of the registry. Each "not found" is a fact about the cluster: at some
// instant between call and return the thing was absent. ErrUnavailable is the
// opposite, the admission that this node could not find out.
var (
	ErrBucketNotFound   = errors.New("bucket not found")
	ErrBucketExists     = errors.New("bucket exists")
	ErrBucketReplaced   = errors.New("bucket was deleted and created again during the request") // see PinBuckets
	ErrBucketNotEmpty   = errors.New("bucket not empty")
	ErrUploadNotFound   = errors.New("upload not found")
	ErrObjectNotFound   = errors.New("object not found")
	ErrObjectChanged    = errors.New("object changed")      // CopyObject: the source is not what it was when it was read
	ErrPrecondition     = errors.New("precondition failed") // what is under the key is not as the Condition says
	ErrPartChanged      = errors.New("part changed")        // Widen: its record is not what it was when it was read
	ErrPartNotFound     = errors.New("part not found")      // Complete names a part that was never committed
	ErrPartMismatch     = errors.New("part ETag differs")   // Complete names a part by another ETag than it has
	ErrPartTooSmall     = errors.New("part too small")      // Complete: a part other than the last is below MinPartSize
	ErrNotAppendable    = errors.New("object is not appendable")
	ErrPosition         = errors.New("position is not the end of the object") // AppendObject: the object has another size, or is another
	ErrObjectTooLarge   = errors.New("object too large")                      // Complete, AppendObject: sum of sizes above MaxObjectSize
	ErrAttemptFenced    = errors.New("attempt fenced")                        // CommitPart/PutObject: old incarnation or too old
	ErrGroupsExist      = errors.New("groups exist")                          // CreateGroups: somebody else was first
	ErrIncarnationStale = errors.New("incarnation is stale")                  // StartNode gave the node a newer one since
	ErrUserNotFound     = errors.New("user not found")
	ErrUserExists       = errors.New("user exists")
	ErrUserInUse        = errors.New("user has access keys or buckets")
	ErrKeyNotFound      = errors.New("access key not found")
	ErrKeyExists        = errors.New("access key exists")
	ErrKeyChanged       = errors.New("access key was changed by another request")
	ErrDomainTaken      = errors.New("domain is bound to another bucket")
	ErrTooManyDomains   = errors.New("bucket has too many domains")
	ErrDutyChanged      = errors.New("drive state was changed by another request")
	ErrSlotChanged      = errors.New("slot was reassigned by another request")
	ErrSlotsMoved       = errors.New("slots were reassigned during the upload") // CommitPart and the like: too few of its chunks are where they belong by now
	ErrClassChanged     = errors.New("storage class was changed by another request")
	ErrMembersChanged   = errors.New("membership was changed by another request")
	ErrMembersUnsafe    = errors.New("unsafe membership change")
	ErrRemoved          = errors.New("node was removed by an operator")
	ErrUnavailable      = errors.New("registry unavailable")                                // no leader, no quorum or no time; nothing is known
	ErrFull             = fmt.Errorf("%w: too little free space", ErrUnavailable)           // nothing may be added; deletes and aborts go on
	ErrOneCopy          = fmt.Errorf("%w: one of the two nodes is offline", ErrUnavailable) // nothing is written for clients
	ErrInvalid          = errors.New("invalid registry command")                            // a caller's bug: the command was refused
)

// Errors about users, named policies, user groups and providers.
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
	ErrIssuerTaken       = errors.New("another provider has this issuer")
	ErrRoleWithKeys      = errors.New("a role cannot have access keys")
	ErrRestrictedFixed   = errors.New("whether a user is restricted cannot change after creation")
)

// Errors about versions, object lock and quotas.
var (
	ErrVersionNotFound  = errors.New("version not found")
	ErrInvalidVersionID = errors.New("invalid version ID")       // ill-formed, or the bucket was never versioned
	ErrObjectLocked     = errors.New("object version is locked") // see LockedError
	ErrLockNotEnabled   = errors.New("object lock is not enabled on the bucket")
	ErrBucketState      = errors.New("object lock requires versioning to be enabled")
	ErrVersioned        = errors.New("cannot append to an object in a versioned bucket")
	ErrRetentionPast    = errors.New("the retain-until date must be in the future")
	ErrQuotaExceeded    = errors.New("quota exceeded")
	ErrBucketRestoring  = fmt.Errorf("%w: the bucket is being restored", ErrUnavailable)
	ErrRegistryHold     = errors.New("versions in buckets with object lock cannot be deleted after a registry restore, until an operator runs partctl registry release")
)

// Limits of the multipart family (QingStor, Multipart, limits).
const (
	MinPartSize   = 4 << 20  // bytes; every part of a completed upload but the last
	MaxPartSize   = 5 << 30  // bytes; also of an object put in one piece
	MaxObjectSize = 50 << 40 // bytes
)
