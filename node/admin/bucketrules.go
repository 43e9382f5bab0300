package admin

import (
	"time"

	"github.com/partstore/partstore/metadata"
)

// Rules is the lifecycle, notification or replication rules of a bucket.
type Rules[R any] struct {
	Bucket     string `json:"bucket"`
	Versioning string `json:"versioning"` // such as VersioningEnabled
	Rules      []R    `json:"rules"`

	// These describe a change. Set is the rule that was added, or that replaced the one in Removed.
	Set      *R       `json:"set,omitempty"`
	Removed  []R      `json:"removed,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// RuleChange adds a rule to a bucket, or replaces the one with the same ID. All other rules stay.
type RuleChange[R any] struct {
	Bucket string `json:"bucket"`
	Rule   R      `json:"rule"`
	DryRun bool   `json:"dry_run,omitempty"`
}

// RuleRemoval removes the rule with an ID, or all rules.
type RuleRemoval struct {
	Bucket string `query:"bucket,required"`
	ID     string `query:"id"`
	All    bool   `query:"all"`
	DryRun bool   `query:"dry_run"`
}

// RuleEndpoints are the routes for one kind of rule.
type RuleEndpoints[R any] struct {
	Show   Endpoint[string, Rules[R]]
	Set    Endpoint[RuleChange[R], Rules[R]]
	Remove Endpoint[RuleRemoval, Rules[R]]
}

func ruleEndpoints[R any](kind string) RuleEndpoints[R] {
	path := " /v1/bucket/" + kind
	const memory = 12 * metadata.MaxRulesSize // the rules before and after a change, each stored, parsed and described
	return RuleEndpoints[R]{
		Show: shows[string, Rules[R]]("GET"+path).parameter("bucket,required").
			holds(memory, 0),
		Set: changes[RuleChange[R], Rules[R]]("POST"+path, metadata.EventSettings, "set "+kind+" rule").
			holds(memory, 0),
		Remove: changes[RuleRemoval, Rules[R]]("DELETE"+path, metadata.EventSettings, "remove "+kind+" rules",
			"bucket", "id", "all", DryRunParam).holds(memory, 0),
	}
}

// The routes that show, set and remove the rules of a bucket.
var (
	LifecycleRules    = ruleEndpoints[LifecycleRule]("lifecycle")
	NotificationRules = ruleEndpoints[NotificationRule]("notification")
	ReplicationRules  = ruleEndpoints[ReplicationRule]("replication")
)

// LifecycleRule deletes the objects, versions or uploads that match its filter. Zero values do nothing.
type LifecycleRule struct {
	ID          string            `json:"id,omitempty"`
	Disabled    bool              `json:"disabled,omitempty"`
	Prefix      string            `json:"prefix,omitempty"`
	Tags        map[string]string `json:"tags,omitempty"`
	LargerThan  int64             `json:"larger_than,omitempty"` // bytes
	SmallerThan int64             `json:"smaller_than,omitempty"`

	ExpireDays          int  `json:"expire_days,omitempty"`
	NoncurrentDays      int  `json:"noncurrent_days,omitempty"`
	KeepNoncurrent      int  `json:"keep_noncurrent,omitempty"`
	ExpireDeleteMarkers bool `json:"expire_delete_markers,omitempty"`
	AbortUploadDays     int  `json:"abort_upload_days,omitempty"`

	LifecycleDetails
}

// LifecycleDetails is what a response says about a lifecycle rule, but a request cannot set.
type LifecycleDetails struct {
	Starts            time.Time `json:"starts,omitzero"` // one day after the rule was set
	NotEmpty          bool      `json:"not_empty,omitempty"`
	ExpireDate        time.Time `json:"expire_date,omitzero"`
	ExpireAllVersions bool      `json:"expire_all_versions,omitempty"`
	DeletedKeyDays    int       `json:"deleted_key_days,omitempty"` // MinIO's DelMarkerExpiration
	Transition        string    `json:"transition,omitempty"`       // a storage class; it has no effect
}

// NotificationRule sends the events of a bucket to a target.
type NotificationRule struct {
	ID     string   `json:"id,omitempty"`
	Target string   `json:"target"`
	Events []string `json:"events"` // as the S3 API names them
	Prefix string   `json:"prefix,omitempty"`
	Suffix string   `json:"suffix,omitempty"`
	Format string   `json:"format,omitempty"` // of the messages; default FormatAWS
	Globs  []string `json:"globs,omitempty"`  // only in a response, for FormatQingStor
}

// The values of NotificationRule.Format.
const (
	FormatAWS      = "aws"
	FormatMinIO    = "minio"
	FormatQingStor = "qingstor" // only in a response
)

// ReplicationRule copies the objects of a bucket to a target.
type ReplicationRule struct {
	ID           string            `json:"id,omitempty"`
	Disabled     bool              `json:"disabled,omitempty"`
	Target       string            `json:"target"`
	Prefix       string            `json:"prefix,omitempty"`
	Tags         map[string]string `json:"tags,omitempty"`
	Priority     *int              `json:"priority,omitempty"` // the highest matching rule of a target applies
	StorageClass string            `json:"storage_class,omitempty"`

	DeleteMarkers *bool `json:"delete_markers,omitempty"` // default: only to a replica
	Deletes       bool  `json:"deletes,omitempty"`        // permanent ones
	SkipExisting  bool  `json:"skip_existing,omitempty"`
}

// PublicAccess describes what anonymous clients may do in a bucket.
type PublicAccess struct {
	Bucket   string   `json:"bucket"`
	Prefixes []string `json:"prefixes"` // that the policy lets anyone download; "" is the whole bucket

	// These are in effect besides Prefixes.
	Website     bool `json:"website"`      // the statement of a published website
	OtherPolicy bool `json:"other_policy"` // another public statement
	BucketACL   bool `json:"bucket_acl"`   // a public ACL of the bucket
	ObjectACLs  bool `json:"object_acls"`  // single objects can be public

	Blocked []string `json:"blocked"` // the enabled settings of Block Public Access, as S3 names them
	Ignored bool     `json:"ignored"` // Block Public Access keeps Prefixes from having an effect
}

// PublicGrant lets anyone download the objects with a prefix.
type PublicGrant struct {
	Bucket  string `json:"bucket"`
	Prefix  string `json:"prefix,omitempty"`
	Unblock bool   `json:"unblock,omitempty"` // turn off BlockPublicPolicy and RestrictPublicBuckets
}

// PublicRemoval ends the anonymous downloads of one prefix, or of all.
type PublicRemoval struct {
	Bucket string `query:"bucket,required"`
	Prefix string `query:"prefix"`
	Block  bool   `query:"block"` // enable all settings of Block Public Access
}

// The routes that show, grant and end the anonymous downloads from a bucket.
var (
	ShowPublic   = shows[string, PublicAccess]("GET /v1/bucket/public").parameter("bucket,required")
	GrantPublic  = changes[PublicGrant, PublicAccess]("POST /v1/bucket/public", metadata.EventSettings, "allow anonymous downloads")
	RemovePublic = changes[PublicRemoval, PublicAccess]("DELETE /v1/bucket/public", metadata.EventSettings, "end anonymous downloads", "bucket", "block")
)
