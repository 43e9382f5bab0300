package metadata

import (
	"context"
	"io"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

// The types, constants and errors of the state machine are declared and documented in internal/catalog.

// Rows of the registry, and the arguments and results of its commands.
//
//nolint:revive // each is documented at its declaration
type (
	AccessKey          = catalog.AccessKey
	AppendObject       = catalog.AppendObject
	AuditResult        = catalog.AuditResult
	BackupInfo         = catalog.BackupInfo
	BackupReport       = catalog.BackupReport
	Bucket             = catalog.Bucket
	BucketChange       = catalog.BucketChange
	BucketQuery        = catalog.BucketQuery
	BucketRestore      = catalog.BucketRestore
	BucketRights       = catalog.BucketRights
	BucketSettings     = catalog.BucketSettings
	Checksum           = catalog.Checksum
	CompletePart       = catalog.CompletePart
	CompleteUpload     = catalog.CompleteUpload
	Condition          = catalog.Condition
	ConditionKind      = catalog.ConditionKind
	CopyObject         = catalog.CopyObject
	DefaultRetention   = catalog.DefaultRetention
	DeleteOutcome      = catalog.DeleteOutcome
	DeleteWhen         = catalog.DeleteWhen
	Deleted            = catalog.Deleted
	Displaced          = catalog.Displaced
	Domain             = catalog.Domain
	DurableChunk       = catalog.DurableChunk
	Duty               = catalog.Duty
	DutyState          = catalog.DutyState
	ETag               = catalog.ETag
	Epoch              = catalog.Epoch
	Event              = catalog.Event
	FreedGarbage       = catalog.FreedGarbage
	FreedPart          = catalog.FreedPart
	Freshness          = catalog.Freshness
	Garbage            = catalog.Garbage
	GroupChange        = catalog.GroupChange
	Headers            = catalog.Headers
	HeldKey            = catalog.HeldKey
	IndexStatus        = catalog.IndexStatus
	InvalidAccessError = catalog.InvalidAccessError
	KeyExpiry          = catalog.KeyExpiry
	LegalHold          = catalog.LegalHold
	ListQuery          = catalog.ListQuery
	ListedVersion      = catalog.ListedVersion
	Lock               = catalog.Lock
	LockMode           = catalog.LockMode
	LockedError        = catalog.LockedError
	Member             = catalog.Member
	MoveSlot           = catalog.MoveSlot
	NamedPolicy        = catalog.NamedPolicy
	Names              = catalog.Names
	NoncurrentBucket   = catalog.NoncurrentBucket
	Object             = catalog.Object
	ObjectPage         = catalog.ObjectPage
	Optional           = catalog.Optional
	OwnedPart          = catalog.OwnedPart
	Ownership          = catalog.Ownership
	Part               = catalog.Part
	PartPage           = catalog.PartPage
	PartRef            = catalog.PartRef
	PartRun            = catalog.PartRun
	PartSelection      = catalog.PartSelection
	PartSet            = catalog.PartSet
	Principal          = catalog.Principal
	Provider           = catalog.Provider
	ProviderRoles      = catalog.ProviderRoles
	ProvisionID        = catalog.ProvisionID
	ProvisionItem      = catalog.ProvisionItem
	ProvisionKind      = catalog.ProvisionKind
	Provisioned        = catalog.Provisioned
	PutObject          = catalog.PutObject
	Quota              = catalog.Quota
	UserLimit          = catalog.UserLimit
	QuotaError         = catalog.QuotaError
	UserQuota          = catalog.UserQuota
	PlannedWrite       = catalog.PlannedWrite
	RepairChange       = catalog.RepairChange
	RepairPolicy       = catalog.RepairPolicy
	RepairVerb         = catalog.RepairVerb
	ResealedKey        = catalog.ResealedKey
	RestoreChange      = catalog.RestoreChange
	RestorePlan        = catalog.RestorePlan
	RestoreRequest     = catalog.RestoreRequest
	RestoreState       = catalog.RestoreState
	Retention          = catalog.Retention
	RowCounts          = catalog.RowCounts
	Salt               = catalog.Salt
	Setting            = catalog.Setting
	SettledSlot        = catalog.SettledSlot
	StartNode          = catalog.StartNode
	Store              = catalog.Store
	Tags               = catalog.Tags
	Topology           = catalog.Topology
	Trust              = catalog.Trust
	TrustRule          = catalog.TrustRule
	TrustRules         = catalog.TrustRules
	UnsettledSlot      = catalog.UnsettledSlot
	Upload             = catalog.Upload
	UploadPage         = catalog.UploadPage
	UploadRef          = catalog.UploadRef
	Usage              = catalog.Usage
	User               = catalog.User
	UserGroup          = catalog.UserGroup
	Version            = catalog.Version
	VersionChange      = catalog.VersionChange
	VersionDelete      = catalog.VersionDelete
	VersionID          = catalog.VersionID
	VersionPage        = catalog.VersionPage
	VersionQuery       = catalog.VersionQuery
	VersioningState    = catalog.VersioningState
	WidenedPart        = catalog.WidenedPart
	Wish               = catalog.Wish
)

// Limits and enumerations of the state machine.
const (
	ACLForm              = catalog.ACLForm
	AttemptLifetime      = catalog.AttemptLifetime
	Compliance           = catalog.Compliance
	DeleteAlways         = catalog.DeleteAlways
	DeleteCurrentIfSeen  = catalog.DeleteCurrentIfSeen
	DeleteIfLoneMarker   = catalog.DeleteIfLoneMarker
	DeleteIfNoncurrent   = catalog.DeleteIfNoncurrent
	DutyDead             = catalog.DutyDead
	DutyDraining         = catalog.DutyDraining
	DutyIn               = catalog.DutyIn
	DutyOut              = catalog.DutyOut
	EventBucketClock     = catalog.EventBucketClock
	EventBucketRestore   = catalog.EventBucketRestore
	EventDuty            = catalog.EventDuty
	EventFindingBegins   = catalog.EventFindingBegins
	EventFindingEnds     = catalog.EventFindingEnds
	EventGarbageNamed    = catalog.EventGarbageNamed
	EventHealBlocked     = catalog.EventHealBlocked
	EventHealClear       = catalog.EventHealClear
	EventKey             = catalog.EventKey
	EventLayout          = catalog.EventLayout
	EventMember          = catalog.EventMember
	EventRebuilt         = catalog.EventRebuilt
	EventRegistryRebuilt = catalog.EventRegistryRebuilt
	EventRepairChanged   = catalog.EventRepairChanged
	EventScheme          = catalog.EventScheme
	EventScrubDamage     = catalog.EventScrubDamage
	EventQuota           = catalog.EventQuota
	EventSettings        = catalog.EventSettings
	EventSlotsMove       = catalog.EventSlotsMove
	EventGroupsSplit     = catalog.EventGroupsSplit
	EventSlotsWait       = catalog.EventSlotsWait
	EventStoreFenced     = catalog.EventStoreFenced
	EventStoreMissing    = catalog.EventStoreMissing
	EventUser            = catalog.EventUser
	EventWidened         = catalog.EventWidened
	Governance           = catalog.Governance
	HoldOff              = catalog.HoldOff
	HoldOn               = catalog.HoldOn
	IfAbsent             = catalog.IfAbsent
	IfETag               = catalog.IfETag
	IfOtherETag          = catalog.IfOtherETag
	IfPresent            = catalog.IfPresent
	Known                = catalog.Known
	LaterForm            = catalog.LaterForm
	MaxAccessNameSize    = catalog.MaxAccessNameSize
	MaxAttached          = catalog.MaxAttached
	MaxDescriptionSize   = catalog.MaxDescriptionSize
	MaxDurableChunks     = catalog.MaxDurableChunks
	MaxEventReason       = catalog.MaxEventReason
	MaxEvents            = catalog.MaxEvents
	MaxEventsAtOnce      = catalog.MaxEventsAtOnce
	MaxFreedEntries      = catalog.MaxFreedEntries
	MaxFreedParts        = catalog.MaxFreedParts
	MaxObjectSize        = catalog.MaxObjectSize
	MaxPartSize          = catalog.MaxPartSize
	MaxPolicySize        = catalog.MaxPolicySize
	MaxProviderKeys      = catalog.MaxProviderKeys
	MaxProviderText      = catalog.MaxProviderText
	MaxProviderValues    = catalog.MaxProviderValues
	MaxQuota             = catalog.MaxQuota
	KeepLimit            = catalog.KeepLimit
	MaxRepairAtOnce      = catalog.MaxRepairAtOnce
	MaxRepairBandwidth   = catalog.MaxRepairBandwidth
	MaxResealedKeys      = catalog.MaxResealedKeys
	MaxRetentionDays     = catalog.MaxRetentionDays
	MaxRetentionYears    = catalog.MaxRetentionYears
	MaxSettingSize       = catalog.MaxSettingSize
	MaxTrustClaims       = catalog.MaxTrustClaims
	MaxTrustRuleSize     = catalog.MaxTrustRuleSize
	MaxTrustRules        = catalog.MaxTrustRules
	MinPartSize          = catalog.MinPartSize
	MinRepairBandwidth   = catalog.MinRepairBandwidth
	NullVersion          = catalog.NullVersion
	ObjectWriter         = catalog.ObjectWriter
	OwnerEnforced        = catalog.OwnerEnforced
	OwnerPreferred       = catalog.OwnerPreferred
	OwnershipDeleted     = catalog.OwnershipDeleted
	PolicyForm           = catalog.PolicyForm
	ProvisionBucket      = catalog.ProvisionBucket
	ProvisionGroup       = catalog.ProvisionGroup
	ProvisionKey         = catalog.ProvisionKey
	ProvisionPolicy      = catalog.ProvisionPolicy
	ProvisionProvider    = catalog.ProvisionProvider
	ProvisionQuota       = catalog.ProvisionQuota
	ProvisionUser        = catalog.ProvisionUser
	ReadCurrent          = catalog.ReadCurrent
	ReadRecent           = catalog.ReadRecent
	RepairAtOnce         = catalog.RepairAtOnce
	RepairHurry          = catalog.RepairHurry
	RepairPause          = catalog.RepairPause
	RepairResume         = catalog.RepairResume
	RepairThrottle       = catalog.RepairThrottle
	RepairThrottleTotal  = catalog.RepairThrottleTotal
	RepairYield          = catalog.RepairYield
	RestoreAborted       = catalog.RestoreAborted
	RestoreDone          = catalog.RestoreDone
	RestoreRunning       = catalog.RestoreRunning
	LimitedRoot          = catalog.LimitedRoot
	RootUser             = catalog.RootUser
	SettingACL           = catalog.SettingACL
	SettingCORS          = catalog.SettingCORS
	SettingEncryption    = catalog.SettingEncryption
	SettingLifecycle     = catalog.SettingLifecycle
	SettingLogging       = catalog.SettingLogging
	SettingMirror        = catalog.SettingMirror
	SettingNotification  = catalog.SettingNotification
	SettingOwnership     = catalog.SettingOwnership
	SettingPolicy        = catalog.SettingPolicy
	SettingPublicAccess  = catalog.SettingPublicAccess
	SettingReplication   = catalog.SettingReplication
	SettingTags          = catalog.SettingTags
	SettingVersioning    = catalog.SettingVersioning
	Unversioned          = catalog.Unversioned
	Version1             = catalog.Version1
	Version2             = catalog.Version2
	Version3             = catalog.Version3
	Version4             = catalog.Version4
	Version5             = catalog.Version5
	Version6             = catalog.Version6
	Version7             = catalog.Version7
	Version8             = catalog.Version8
	VersioningEnabled    = catalog.VersioningEnabled
	VersioningSuspended  = catalog.VersioningSuspended
	WishGone             = catalog.WishGone
	WishNoVote           = catalog.WishNoVote
	WishNone             = catalog.WishNone
	WishVote             = catalog.WishVote
)

// Errors of the state machine.
var (
	ErrAccessChanged     = catalog.ErrAccessChanged
	ErrAttemptFenced     = catalog.ErrAttemptFenced
	ErrBeforeHorizon     = catalog.ErrBeforeHorizon
	ErrBucketExists      = catalog.ErrBucketExists
	ErrBucketReplaced    = catalog.ErrBucketReplaced
	ErrBucketNotEmpty    = catalog.ErrBucketNotEmpty
	ErrBucketNotFound    = catalog.ErrBucketNotFound
	ErrBucketRestoring   = catalog.ErrBucketRestoring
	ErrBucketState       = catalog.ErrBucketState
	ErrClassChanged      = catalog.ErrClassChanged
	ErrDomainTaken       = catalog.ErrDomainTaken
	ErrDutyChanged       = catalog.ErrDutyChanged
	ErrFull              = catalog.ErrFull
	ErrFutureRestore     = catalog.ErrFutureRestore
	ErrGroupsExist       = catalog.ErrGroupsExist
	ErrIncarnationStale  = catalog.ErrIncarnationStale
	ErrInvalid           = catalog.ErrInvalid
	ErrInvalidVersionID  = catalog.ErrInvalidVersionID
	ErrIssuerTaken       = catalog.ErrIssuerTaken
	ErrKeyChanged        = catalog.ErrKeyChanged
	ErrKeyExists         = catalog.ErrKeyExists
	ErrKeyNotFound       = catalog.ErrKeyNotFound
	ErrLockNotEnabled    = catalog.ErrLockNotEnabled
	ErrMembersChanged    = catalog.ErrMembersChanged
	ErrMembersUnsafe     = catalog.ErrMembersUnsafe
	ErrNewer             = catalog.ErrNewer
	ErrNoRestore         = catalog.ErrNoRestore
	ErrNotAppendable     = catalog.ErrNotAppendable
	ErrNotYet            = catalog.ErrNotYet
	ErrObjectChanged     = catalog.ErrObjectChanged
	ErrObjectLocked      = catalog.ErrObjectLocked
	ErrObjectNotFound    = catalog.ErrObjectNotFound
	ErrObjectTooLarge    = catalog.ErrObjectTooLarge
	ErrOneCopy           = catalog.ErrOneCopy
	ErrPartChanged       = catalog.ErrPartChanged
	ErrPartMismatch      = catalog.ErrPartMismatch
	ErrPartNotFound      = catalog.ErrPartNotFound
	ErrPartTooSmall      = catalog.ErrPartTooSmall
	ErrPolicyExists      = catalog.ErrPolicyExists
	ErrPolicyInUse       = catalog.ErrPolicyInUse
	ErrPolicyNotFound    = catalog.ErrPolicyNotFound
	ErrPosition          = catalog.ErrPosition
	ErrPrecondition      = catalog.ErrPrecondition
	ErrProviderExists    = catalog.ErrProviderExists
	ErrProviderInUse     = catalog.ErrProviderInUse
	ErrProviderNotFound  = catalog.ErrProviderNotFound
	ErrQuotaExceeded     = catalog.ErrQuotaExceeded
	ErrRegistryHold      = catalog.ErrRegistryHold
	ErrRemoved           = catalog.ErrRemoved
	ErrRestoreChanged    = catalog.ErrRestoreChanged
	ErrRestrictedFixed   = catalog.ErrRestrictedFixed
	ErrRetentionPast     = catalog.ErrRetentionPast
	ErrRoleWithKeys      = catalog.ErrRoleWithKeys
	ErrSlotChanged       = catalog.ErrSlotChanged
	ErrSlotsMoved        = catalog.ErrSlotsMoved
	ErrTooManyDomains    = catalog.ErrTooManyDomains
	ErrUnavailable       = catalog.ErrUnavailable
	ErrUploadNotFound    = catalog.ErrUploadNotFound
	ErrUserExists        = catalog.ErrUserExists
	ErrUserGroupExists   = catalog.ErrUserGroupExists
	ErrUserGroupInUse    = catalog.ErrUserGroupInUse
	ErrUserGroupNotFound = catalog.ErrUserGroupNotFound
	ErrUserInUse         = catalog.ErrUserInUse
	ErrUserNotFound      = catalog.ErrUserNotFound
	ErrVersionNotFound   = catalog.ErrVersionNotFound
	ErrVersioned         = catalog.ErrVersioned
)

// ReadOwnership decodes a document of SettingOwnership.
func ReadOwnership(document []byte) Ownership { return catalog.ReadOwnership(document) }

// NewNames returns the set of the given policy or group names.
func NewNames(names ...string) Names { return catalog.NewNames(names...) }

// NewTrustRules returns the list of the given rules.
func NewTrustRules(rules ...TrustRule) TrustRules { return catalog.NewTrustRules(rules...) }

// NewEpoch returns a random epoch. Storing it in a user revokes the user's sessions.
func NewEpoch() Epoch { return catalog.NewEpoch() }

// IsBuiltinPolicy reports whether name is reserved for a policy that always exists and has no row.
func IsBuiltinPolicy(name string) bool { return catalog.IsBuiltinPolicy(name) }

// CheckBackup verifies the checksums of a backup. Unlike VerifyBackup it does not compare rows
// with each other, which is faster.
func CheckBackup(r io.Reader) error {
	return catalog.CheckBackup(r)
}

// VerifyBackup reads a backup to its end, every row of it, and compares rows that must agree. It
// needs no registry. Damage is an error that wraps ErrDamaged; sound rows that contradict each other
// are Problems. progress hears of every row, counted from 1.
//
// Pass a file, or another io.ReaderAt and io.Seeker, if you can: some rows are read twice. Any other
// reader needs memory for the keys of versioned buckets, and some bad rows are only counted.
func VerifyBackup(r io.Reader, progress func(rows int)) (report BackupReport, err error) {
	return catalog.VerifyBackup(r, progress)
}

// PinBuckets returns a context for a request that began at the given time. The first bucket of each
// name that BucketRights finds or CreateBucket creates with it is pinned: commands and queries with
// that context return ErrBucketReplaced if the name has passed to another bucket.
func PinBuckets(ctx context.Context, began time.Time) context.Context {
	return catalog.PinBuckets(ctx, began)
}
