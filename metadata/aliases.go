package metadata

import (
	"context"
	"io"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

// The types, constants and errors of the state machine are declared and documented in the packages under
// internal/catalog. This file and the aliases_*.go files make them part of this package's API. The state machine
// keeps its state as key-value pairs, which are called rows.
//
// Some names differ from the terms in the manual. A Store is a drive, and its DriveState is the drive state. A DesiredRole is
// the desired Raft role of a cluster member. Rights are permissions, and to widen a part is to re-encode it.

// Rows of the registry, and the arguments and results of its commands.
//
//nolint:revive // each is documented at its declaration
type (
	AccessKey          = access.AccessKey
	AppendObject       = objects.AppendObject
	AuditResult        = maintenance.AuditResult
	BackupInfo         = verify.BackupInfo
	BackupReport       = verify.BackupReport
	BackupPending      = verify.Pending
	BackupVisitor      = verify.BackupVisitor
	Bucket             = objects.Bucket
	BucketChange       = objects.BucketChange
	BucketQuery        = objects.BucketQuery
	BucketRestore      = transfer.BucketRestore
	BucketPermissions  = objects.BucketPermissions
	BucketDocument     = objects.BucketDocument
	BucketSettings     = objects.BucketSettings
	Checksum           = objects.Checksum
	CompletePart       = objects.CompletePart
	CompleteUpload     = objects.CompleteUpload
	Condition          = objects.Condition
	ConditionKind      = objects.ConditionKind
	CopyObject         = objects.CopyObject
	DefaultRetention   = objects.DefaultRetention
	DeleteOutcome      = objects.DeleteOutcome
	DeleteWhen         = objects.DeleteWhen
	Deleted            = objects.Deleted
	Displaced          = objects.Displaced
	Shortfall          = objects.Shortfall
	Domain             = objects.Domain
	DurableChunk       = maintenance.DurableChunk
	DriveState         = topology.DriveState
	Retirement         = topology.Retirement
	DriveStateRecord   = topology.DriveStateRecord
	Maintenance        = topology.Maintenance
	ETag               = objects.ETag
	Epoch              = access.Epoch
	Event              = topology.Event
	FreedGarbage       = objects.FreedGarbage
	FreedPart          = objects.FreedPart
	Freshness          = txn.Freshness
	Garbage            = objects.Garbage
	GroupChange        = topology.GroupChange
	Headers            = objects.Headers
	HeldKey            = objects.HeldKey
	IndexStatus        = maintenance.IndexStatus
	InvalidAccessError = access.InvalidAccessError
	KeyExpiry          = access.KeyExpiry
	LegalHold          = objects.LegalHold
	ListQuery          = objects.ListQuery
	ListedVersion      = objects.ListedVersion
	Lock               = objects.Lock
	LockMode           = txn.LockMode
	Mentions           = access.Mentions
	LockedError        = txn.LockedError
	Member             = topology.Member
	MoveSlot           = topology.MoveSlot
	NamedPolicy        = access.NamedPolicy
	Names              = access.Names
	NoncurrentBucket   = objects.NoncurrentBucket
	Object             = objects.Object
	ObjectPage         = objects.ObjectPage
	Optional           = objects.Optional
	OwnedPart          = maintenance.OwnedPart
	Ownership          = objects.Ownership
	Part               = objects.Part
	PartList           = objects.PartList
	PartPage           = objects.PartPage
	PartRef            = objects.PartRef
	PartRun            = objects.PartRun
	PartSelection      = objects.PartSelection
	PartSet            = objects.PartSet
	Principal          = access.Principal
	Provider           = access.Provider
	ProviderRoles      = access.ProviderRoles
	ProvisionID        = access.ProvisionID
	ProvisionItem      = objects.ProvisionItem
	ProvisionKind      = access.ProvisionKind
	Provisioned        = catalog.Provisioned
	PutObject          = objects.PutObject
	PutParts           = objects.PutParts
	BlockedEncryption  = objects.BlockedEncryption
	Quota              = objects.Quota
	UserLimit          = objects.UserLimit
	QuotaError         = txn.QuotaError
	UserQuota          = objects.UserQuota
	PlannedWrite       = objects.PlannedWrite
	RepairChange       = topology.RepairChange
	ClusterSettings    = topology.ClusterSettings
	RepairPolicy       = topology.RepairPolicy
	RepairVerb         = topology.RepairVerb
	ResealedKey        = objects.ResealedKey
	PastEntry          = transfer.PastEntry
	RestoreChange      = transfer.RestoreChange
	RestorePlan        = transfer.RestorePlan
	RestoreRequest     = transfer.RestoreRequest
	RestoreState       = transfer.RestoreState
	Retention          = txn.Retention
	RowCounts          = verify.RowCounts
	Salt               = objects.Salt
	Setting            = objects.Setting
	SettledSlot        = topology.SettledSlot
	StartNode          = topology.StartNode
	Drive              = topology.Drive
	Tags               = objects.Tags
	Topology           = topology.Topology
	Trust              = access.Trust
	TrustRule          = access.TrustRule
	TrustRules         = access.TrustRules
	UnsettledSlot      = topology.UnsettledSlot
	Upload             = objects.Upload
	UploadPage         = objects.UploadPage
	UploadRef          = objects.UploadRef
	Usage              = objects.Usage
	User               = access.User
	UserGroup          = access.UserGroup
	Version            = txn.Version
	VersionChange      = objects.VersionChange
	VersionDelete      = objects.VersionDelete
	VersionID          = objects.VersionID
	VersionPage        = objects.VersionPage
	VersionQuery       = objects.VersionQuery
	VersioningState    = objects.VersioningState
	WidenedPart        = maintenance.WidenedPart
	DesiredRole        = topology.DesiredRole
)

// Limits and enumerations of the state machine.
const (
	ACLForm              = objects.ACLForm
	AttemptLifetime      = txn.AttemptLifetime
	Compliance           = txn.Compliance
	DeleteAlways         = objects.DeleteAlways
	DeleteCurrentIfSeen  = objects.DeleteCurrentIfSeen
	DeleteIfLoneMarker   = objects.DeleteIfLoneMarker
	DeleteIfNoncurrent   = objects.DeleteIfNoncurrent
	DriveDead            = topology.DriveDead
	DriveDraining        = topology.DriveDraining
	DriveIn              = topology.DriveIn
	DriveOut             = topology.DriveOut
	EventBucketClock     = topology.EventBucketClock
	EventBucketRestore   = transfer.EventBucketRestore
	EventDriveState      = topology.EventDriveState
	MaxMaintenance       = topology.MaxMaintenance
	EventFindingBegins   = topology.EventFindingBegins
	EventFindingEnds     = topology.EventFindingEnds
	EventGarbageNamed    = topology.EventGarbageNamed
	EventHealBlocked     = topology.EventHealBlocked
	EventHealClear       = topology.EventHealClear
	EventKey             = topology.EventKey
	EventLayout          = topology.EventLayout
	EventMember          = topology.EventMember
	EventRebuilt         = topology.EventRebuilt
	EventRegistryRebuilt = topology.EventRegistryRebuilt
	EventRepairChanged   = topology.EventRepairChanged
	EventScheme          = topology.EventScheme
	EventScrubDamage     = topology.EventScrubDamage
	EventQuota           = topology.EventQuota
	EventSettings        = topology.EventSettings
	EventSlotsMove       = topology.EventSlotsMove
	EventGroupsSplit     = topology.EventGroupsSplit
	EventSlotsWait       = topology.EventSlotsWait
	EventSteppedDown     = topology.EventSteppedDown
	EventDriveFenced     = topology.EventDriveFenced
	EventDriveMissing    = topology.EventDriveMissing
	EventUser            = topology.EventUser
	EventWidened         = topology.EventWidened
	Governance           = txn.Governance
	HoldOff              = objects.HoldOff
	HoldOn               = objects.HoldOn
	IfAbsent             = objects.IfAbsent
	IfETag               = objects.IfETag
	IfOtherETag          = objects.IfOtherETag
	IfPresent            = objects.IfPresent
	Known                = txn.Known
	LaterForm            = objects.LaterForm
	MaxAccessNameSize    = access.MaxAccessNameSize
	MaxAttached          = access.MaxAttached
	MaxNames             = access.MaxNames
	MaxDescriptionSize   = access.MaxDescriptionSize
	MaxDurableChunks     = maintenance.MaxDurableChunks
	MaxEventReason       = topology.MaxEventReason
	MaxEvents            = topology.MaxEvents
	MaxEventsAtOnce      = topology.MaxEventsAtOnce
	MaxFreedEntries      = objects.MaxFreedEntries
	MaxFreedParts        = objects.MaxFreedParts
	MaxObjectSize        = txn.MaxObjectSize
	MaxPartSize          = txn.MaxPartSize
	MaxPolicySize        = access.MaxPolicySize
	MaxProviderKeys      = access.MaxProviderKeys
	MaxProviderText      = access.MaxProviderText
	MaxProviderValues    = access.MaxProviderValues
	MaxQuota             = objects.MaxQuota
	KeepLimit            = objects.KeepLimit
	MaxRepairAtOnce      = topology.MaxRepairAtOnce
	MaxRepairBandwidth   = topology.MaxRepairBandwidth
	MaxResealedKeys      = objects.MaxResealedKeys
	MaxRetentionDays     = objects.MaxRetentionDays
	MaxRetentionYears    = objects.MaxRetentionYears
	MaxSettingSize       = objects.MaxSettingSize
	MaxRulesSize         = objects.MaxRulesSize
	MaxOfAKind           = access.MaxOfAKind
	MaxTrustClaims       = access.MaxTrustClaims
	MaxTrustRuleSize     = access.MaxTrustRuleSize
	MaxTrustRules        = access.MaxTrustRules
	MinPartSize          = txn.MinPartSize
	MinRepairBandwidth   = topology.MinRepairBandwidth
	NullVersion          = objects.NullVersion
	ObjectWriter         = objects.ObjectWriter
	OwnerEnforced        = objects.OwnerEnforced
	OwnerPreferred       = objects.OwnerPreferred
	OwnershipDeleted     = objects.OwnershipDeleted
	PolicyForm           = objects.PolicyForm
	ProvisionBucket      = access.ProvisionBucket
	ProvisionDocument    = access.ProvisionDocument
	ProvisionGroup       = access.ProvisionGroup
	ProvisionKey         = access.ProvisionKey
	ProvisionPolicy      = access.ProvisionPolicy
	ProvisionProvider    = access.ProvisionProvider
	ProvisionQuota       = access.ProvisionQuota
	ProvisionTarget      = access.ProvisionTarget
	ProvisionUser        = access.ProvisionUser
	ReadCurrent          = txn.ReadCurrent
	ReadRecent           = txn.ReadRecent
	RepairAtOnce         = topology.RepairAtOnce
	RepairHurry          = topology.RepairHurry
	RepairPause          = topology.RepairPause
	RepairResume         = topology.RepairResume
	RepairThrottle       = topology.RepairThrottle
	RepairThrottleTotal  = topology.RepairThrottleTotal
	RepairYield          = topology.RepairYield
	RestoreAborted       = transfer.RestoreAborted
	RestoreDone          = transfer.RestoreDone
	RestoreRunning       = transfer.RestoreRunning
	LimitedRoot          = access.LimitedRoot
	RootUser             = access.RootUser
	SettingACL           = objects.SettingACL
	SettingCORS          = objects.SettingCORS
	SettingEncryption    = objects.SettingEncryption
	SettingLifecycle     = objects.SettingLifecycle
	SettingLogging       = objects.SettingLogging
	SettingMirror        = objects.SettingMirror
	SettingNotification  = objects.SettingNotification
	SettingOwnership     = objects.SettingOwnership
	SettingPolicy        = objects.SettingPolicy
	SettingPublicAccess  = objects.SettingPublicAccess
	SettingReplication   = objects.SettingReplication
	SettingTags          = objects.SettingTags
	SettingVersioning    = objects.SettingVersioning
	SettingWebsite       = objects.SettingWebsite

	SettingBlockedEncryption = objects.SettingBlockedEncryption
	SplitPutHeader           = objects.SplitPutHeader
	Unversioned              = objects.Unversioned
	Version1                 = txn.Version1
	Version2                 = txn.Version2
	Version3                 = txn.Version3
	Version4                 = txn.Version4
	Version5                 = txn.Version5
	Version6                 = txn.Version6
	Version7                 = txn.Version7
	Version8                 = txn.Version8
	Version9                 = txn.Version9
	Version10                = txn.Version10
	Version11                = txn.Version11
	Version12                = txn.Version12
	VersioningEnabled        = objects.VersioningEnabled
	VersioningSuspended      = objects.VersioningSuspended
	DesiredGone              = topology.DesiredGone
	DesiredNoVote            = topology.DesiredNoVote
	DesiredNone              = topology.DesiredNone
	DesiredVote              = topology.DesiredVote
)

// Errors of the state machine.
var (
	ErrAccessChanged     = txn.ErrAccessChanged
	ErrAttemptFenced     = txn.ErrAttemptFenced
	ErrBeforeHorizon     = txn.ErrBeforeHorizon
	ErrBucketExists      = txn.ErrBucketExists
	ErrBucketReplaced    = txn.ErrBucketReplaced
	ErrBucketNotEmpty    = txn.ErrBucketNotEmpty
	ErrBucketNotFound    = txn.ErrBucketNotFound
	ErrBucketRestoring   = txn.ErrBucketRestoring
	ErrBucketState       = txn.ErrBucketState
	ErrClassChanged      = txn.ErrClassChanged
	ErrDomainTaken       = txn.ErrDomainTaken
	ErrDriveStateChanged = txn.ErrDriveStateChanged
	ErrFull              = txn.ErrFull
	ErrFutureRestore     = txn.ErrFutureRestore
	ErrGroupsExist       = txn.ErrGroupsExist
	ErrIncarnationStale  = txn.ErrIncarnationStale
	ErrInvalid           = txn.ErrInvalid
	ErrInvalidVersionID  = txn.ErrInvalidVersionID
	ErrTooManyItems      = txn.ErrTooManyItems
	ErrIssuerTaken       = txn.ErrIssuerTaken
	ErrKeyChanged        = txn.ErrKeyChanged
	ErrKeyExists         = txn.ErrKeyExists
	ErrKeyNotFound       = txn.ErrKeyNotFound
	ErrTooManyUploads    = txn.ErrTooManyUploads
	ErrLockNotEnabled    = txn.ErrLockNotEnabled
	ErrMembersChanged    = txn.ErrMembersChanged
	ErrMembersUnsafe     = txn.ErrMembersUnsafe
	ErrNewer             = txn.ErrNewer
	ErrNoRestore         = txn.ErrNoRestore
	ErrNotAppendable     = txn.ErrNotAppendable
	ErrNotYet            = txn.ErrNotYet
	ErrObjectChanged     = txn.ErrObjectChanged
	ErrObjectLocked      = txn.ErrObjectLocked
	ErrObjectNotFound    = txn.ErrObjectNotFound
	ErrObjectTooLarge    = txn.ErrObjectTooLarge
	ErrOneCopy           = txn.ErrOneCopy
	ErrPartChanged       = txn.ErrPartChanged
	ErrPartMismatch      = txn.ErrPartMismatch
	ErrPartNotFound      = txn.ErrPartNotFound
	ErrPartTooSmall      = txn.ErrPartTooSmall
	ErrPolicyExists      = txn.ErrPolicyExists
	ErrPolicyInUse       = txn.ErrPolicyInUse
	ErrPolicyNotFound    = txn.ErrPolicyNotFound
	ErrPosition          = txn.ErrPosition
	ErrPrecondition      = txn.ErrPrecondition
	ErrProviderExists    = txn.ErrProviderExists
	ErrProviderInUse     = txn.ErrProviderInUse
	ErrProviderNotFound  = txn.ErrProviderNotFound
	ErrQuotaExceeded     = txn.ErrQuotaExceeded
	ErrRegistryHold      = txn.ErrRegistryHold
	ErrRemoved           = txn.ErrRemoved
	ErrRestoreChanged    = txn.ErrRestoreChanged
	ErrRestrictedFixed   = txn.ErrRestrictedFixed
	ErrRetentionPast     = txn.ErrRetentionPast
	ErrRoleWithKeys      = txn.ErrRoleWithKeys
	ErrSlotChanged       = txn.ErrSlotChanged
	ErrSlotsMoved        = txn.ErrSlotsMoved
	ErrTooManyDomains    = txn.ErrTooManyDomains
	ErrUnavailable       = txn.ErrUnavailable
	ErrUploadNotFound    = txn.ErrUploadNotFound
	ErrUserExists        = txn.ErrUserExists
	ErrUserGroupExists   = txn.ErrUserGroupExists
	ErrUserGroupInUse    = txn.ErrUserGroupInUse
	ErrUserGroupNotFound = txn.ErrUserGroupNotFound
	ErrUserInUse         = txn.ErrUserInUse
	ErrUserNotFound      = txn.ErrUserNotFound
	ErrVersionNotFound   = txn.ErrVersionNotFound
	ErrVersioned         = txn.ErrVersioned
)

// ReadOwnership decodes the stored value of the bucket setting SettingOwnership (S3 Object Ownership).
func ReadOwnership(document []byte) Ownership { return objects.ReadOwnership(document) }

// PartListOf returns a list of part records that are already in memory.
func PartListOf(parts []Part) PartList { return objects.PartListOf(parts) }

// NewNames returns a set that holds the given names of policies or user groups.
func NewNames(names ...string) Names { return access.NewNames(names...) }

// NewTrustRules returns a list that holds the given rules. Trust rules say which OpenID Connect tokens may assume
// a role.
func NewTrustRules(rules ...TrustRule) TrustRules { return access.NewTrustRules(rules...) }

// NewEpoch returns a random Epoch. Each user has an epoch, and the user's sessions (temporary credentials) are
// valid only while it is unchanged. Giving a user a new epoch therefore revokes the user's sessions.
func NewEpoch() Epoch { return access.NewEpoch() }

// IsBuiltinPolicy reports whether name is reserved for a built-in access policy. Such a policy always exists, and
// is not stored in the registry.
func IsBuiltinPolicy(name string) bool { return access.IsBuiltinPolicy(name) }

// CheckBackup verifies only the checksums of a backup of the registry. It is faster than VerifyBackup, which also
// checks that the rows are consistent with each other.
func CheckBackup(r io.Reader) error {
	return verify.CheckBackup(r)
}

// VerifyBackup reads every row of a backup of the registry, and checks that related rows agree. It needs no
// running registry. If the backup is damaged, the error wraps ErrDamaged. Intact rows that contradict each other
// are listed in the report's Problems. VerifyBackup calls progress after each row with the number of rows read so
// far.
//
// If possible, pass a file or another reader that implements io.ReaderAt and io.Seeker, so that VerifyBackup can
// read rows a second time. Any other reader has two drawbacks. VerifyBackup must then keep the object keys of
// versioned buckets in memory or in a temporary file. And for some kinds of inconsistency, the report may say only
// how many rows are affected, and not which rows.
func VerifyBackup(r io.Reader, progress func(rows int)) (report BackupReport, err error) {
	return verify.VerifyBackup(r, progress)
}

// PinBuckets returns a context that protects a request from acting on the wrong bucket. That could happen if the
// request's bucket is deleted while the request runs, and another bucket is created with the same name.
//
// The first time that the context is used to look up a bucket name with BucketPermissions, or to create it with
// CreateBucket, the context remembers (pins) that bucket. Later commands and queries with the context return
// ErrBucketReplaced if the name then belongs to a different bucket.
//
// There is one exception. This node's copy of the registry may lag, so the lookup can pin a bucket that had
// already been replaced when the request started. Commands and queries therefore also accept a newer bucket if it
// has the same owner and was created before `began`, the start time of the request.
func PinBuckets(ctx context.Context, began time.Time) context.Context {
	return txn.PinBuckets(ctx, began)
}

// ReadBlockedEncryption decodes the stored value of the bucket setting SettingBlockedEncryption, which says which
// types of encryption a bucket refuses.
func ReadBlockedEncryption(document []byte) BlockedEncryption {
	return objects.ReadBlockedEncryption(document)
}

// StubFailure says why the data of a stub could not be copied.
type StubFailure = objects.StubFailure

// FailureCause classifies a StubFailure.
type FailureCause = objects.FailureCause

// The values of FailureCause.
const (
	FailureUnclassified = objects.FailureUnclassified
	FailureOther        = objects.FailureOther
	FailureUnreadable   = objects.FailureUnreadable
)
