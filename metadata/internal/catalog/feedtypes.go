package catalog

import "time"

// FeedID identifies the change feed of a bucket. It stays the same for the life of the bucket, and
// differs from that of a deleted bucket with the same name. Zero means none.
type FeedID uint64

// ChangeType says what a feed entry reports. The values are part of the formats.
type ChangeType uint8

// The types of feed entries.
const (
	ChangePut        ChangeType = iota + 1 // a PUT, a form upload or an append
	ChangeCopy                             // also the new version of a move or a bucket restore
	ChangeComplete                         // a completed multipart upload
	ChangeDelete                           // a version or an unversioned object was removed permanently
	ChangeMarker                           // a delete marker was created
	ChangeTagsPut                          // the tags of a version were set
	ChangeTagsDelete                       // the tags of a version were removed
	ChangeAccess                           // the retention, legal hold or ACL of a version changed
	ChangeAbort                            // a multipart upload was aborted
)

// Cause says what issued a command. The values are part of the formats.
type Cause uint8

// The causes of a change.
const (
	CauseRequest   Cause = iota // a client's request, other than a form upload
	CauseForm                   // a browser form upload
	CauseLifecycle              // a lifecycle rule
)

// Origin says where a change came from. Fields that are unknown are empty.
type Origin struct {
	Cause     Cause
	User      string // user ID
	Address   string // the client's IP address
	RequestID string
	UserAgent string
}

// FeedEntry is one change of a bucket.
type FeedEntry struct {
	Seq       uint64 // the bucket's change number; it rises, but may skip values
	Type      ChangeType
	Bucket    string
	Key       string
	VersionID VersionID // "" for the null version
	Size      int64
	ETag      string
	Time      time.Time
	Origin    Origin
}

// ConsumerKind says what a consumer does with the feed. The values are part of the formats.
type ConsumerKind uint8

// The kinds of consumers.
const (
	ConsumerNotification ConsumerKind = iota + 1
	ConsumerReplication
)

// ConsumerID identifies a consumer. A feed has at most one for each target.
type ConsumerID struct {
	Bucket string
	Feed   FeedID
	Target string
}

// Subscription is what a bucket setting asks of one target.
type Subscription struct {
	Target string
	Rules  []byte // opaque to the registry
}

// Consumer is a reader of a feed, and its position.
type Consumer struct {
	ConsumerID
	Kind   ConsumerKind
	Owner  string // of the bucket
	Rules  []byte
	Cursor uint64 // every entry up to this one is delivered, lost, or covered by a Retry or the Scan
	Paused bool   // after a registry restore, until an operator resumes it
	Lost   uint64 // notifications that were dropped
	Error  string // the last failure, or "" after a success
	Scan   Scan

	Receipt Receipt // of a replication consumer

	Epoch    uint64    // changes when new rules, an overflow or a pause make work in progress obsolete
	LostSeen uint64    // Lost when an operator last cleared it
	Deleted  time.Time // when the bucket was deleted; a bucket that has its name now is another one
}

// Scan is the state of a replication consumer's comparison of both buckets.
type Scan struct {
	Running  bool
	CatchUp  bool      // the feed lacks changes that only this scan will deliver
	Since    uint64    // versions whose Changed is above this may not have been sent
	After    string    // the scan is complete up to this key
	Began    time.Time // of a catch-up scan: the time of the oldest change that it covers
	Finished time.Time // of the last complete scan
}

// Retry is a key that a replication consumer has set aside, so that its cursor can move on.
type Retry struct {
	Key   string
	Seq   uint64    // of the oldest change that is not delivered; 0 if a scan found the key
	Since time.Time // the time of that change
	Error string    // "" while a long transfer is running

	Deleted uint64 // a client has deleted what was written before this change number, or 0; stored since Version8
}
