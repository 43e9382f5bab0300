package object

import "github.com/partstore/partstore/node/policy"

// Aliases for types that are defined and documented in package policy.
//
//nolint:revive // documented in package policy
type (
	Action    = policy.Action
	Actions   = policy.Actions
	Condition = policy.Condition
	Effort    = policy.Effort
	Origin    = policy.Origin
	Policy    = policy.Policy
	Statement = policy.Statement
	Subject   = policy.Subject
	Word      = policy.Word
	Words     = policy.Words
)

// Constants that are defined and documented in package policy.
const (
	Public         = policy.Public
	ListBuckets    = policy.ListBuckets
	CreateBucket   = policy.CreateBucket
	DeleteObjects  = policy.DeleteObjects
	ManageBucket   = policy.ManageBucket
	ReadStats      = policy.ReadStats
	HeadBucket     = policy.HeadBucket
	ListObjects    = policy.ListObjects
	ListVersions   = policy.ListVersions
	ListUploads    = policy.ListUploads
	GetObject      = policy.GetObject
	HeadObject     = policy.HeadObject
	CreateObject   = policy.CreateObject
	MoveObject     = policy.MoveObject
	FetchObject    = policy.FetchObject
	DeleteObject   = policy.DeleteObject
	ReadAttributes = policy.ReadAttributes
	ReadTags       = policy.ReadTags
	WriteTags      = policy.WriteTags
	CreateUpload   = policy.CreateUpload
	UploadPart     = policy.UploadPart
	ListParts      = policy.ListParts
	CompleteUpload = policy.CompleteUpload
	AbortUpload    = policy.AbortUpload

	OnBucket    = policy.OnBucket
	Everybody   = policy.Everybody
	BucketOwner = policy.BucketOwner

	Prefix            = policy.Prefix
	Delimiter         = policy.Delimiter
	Limit             = policy.Limit
	Version           = policy.Version
	CannedACL         = policy.CannedACL
	StorageClass      = policy.StorageClass
	ServiceEncryption = policy.ServiceEncryption
	IfMatch           = policy.IfMatch
	IfNoneMatch       = policy.IfNoneMatch
)

// Of calls policy.Of.
func Of(list ...Action) Actions { return policy.Of(list...) }

// NewEffort calls policy.NewEffort.
func NewEffort() *Effort { return policy.NewEffort() }

// IsGlob calls policy.IsGlob.
func IsGlob(pattern string) bool { return policy.IsGlob(pattern) }
