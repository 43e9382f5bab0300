package objects

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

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
	Origin    txn.Origin
}

// CompletesMove reports whether e and the entry before it are the two halves of one move.
func (e FeedEntry) CompletesMove(before *FeedEntry) bool {
	return before.Type == ChangeCopy && (e.Type == ChangeDelete || e.Type == ChangeMarker) &&
		e.Key != before.Key && e.Time.Equal(before.Time) && e.Origin == before.Origin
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
	Error string    // "" while a long transfer is running, or while it waits for a rename

	Deleted uint64 // a client has deleted what was written before this change number, or 0; stored since Version8

	Rename Rename // stored since Version9
}

// Rename is the part that a key has in renames. The destination keeps an old key until it has the new one.
type Rename struct {
	To  string // the key that has its former object now
	Seq uint64 // of the entry that wrote To

	// Without To, these describe that object, which may have moved to another bucket.
	Size int64
	ETag string

	Copied bool // its present object is a copy, so it may be the new key of a rename
}

func (r *Rename) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.String(&r.To, txn.MaxKeySize)
	c.Uint(&r.Seq)
	c.Size(&r.Size)
	c.String(&r.ETag, txn.MaxNameSize)
	c.Bool(&r.Copied)
}

func (id ConsumerID) FeedRef() FeedRef { return FeedRef{id.Bucket, id.Feed} }

func (id ConsumerID) RetryKey(key string) []byte {
	return append(append(id.Key(txn.RowRetry), 0), key...)
}

// Code leaves out Key, which is in the row's key.
func (r *Retry) Code(c *codec.Coder) {
	r.CodeBare(c)
	type tail struct {
		deleted uint64
		rename  Rename
	}
	end := tail{r.Deleted, r.Rename}
	txn.CodeEnd(c, &end, func(t *tail, c *codec.Coder) {
		c.Uint(&t.deleted)
		txn.CodeEnd(c, &t.rename, (*Rename).Code)
	})
	if c.Decoding {
		r.Deleted, r.Rename = end.deleted, end.rename
	}
}

func (r *Retry) CodeBare(c *codec.Coder) {
	c.Uint(&r.Seq)
	c.Time(&r.Since)
	c.String(&r.Error, MaxFeedError)
}

// MaxFeedError limits the error text of a consumer or a Retry, in bytes.
const MaxFeedError = 512

func (id ConsumerID) Key(kind byte) []byte { return append(id.FeedRef().Key(kind), id.Target...) }

func (id *ConsumerID) Code(c *codec.Coder) {
	c.String(&id.Bucket, txn.MaxNameSize)
	c.Uint((*uint64)(&id.Feed))
	c.String(&id.Target, txn.MaxNameSize)
}

func (s *Scan) Code(c *codec.Coder) {
	c.Bool(&s.Running)
	c.Bool(&s.CatchUp)
	c.Uint(&s.Since)
	c.String(&s.After, txn.MaxKeySize)
	c.Time(&s.Began)
	c.Time(&s.Finished)
}

// BeginCatchUp restarts the scan, so that it also covers the changes above since. The oldest of them
// happened at began.
func (s *Scan) BeginCatchUp(since uint64, began time.Time) {
	if s.CatchUp {
		since, began = min(since, s.Since), txn.Earlier(began, s.Began)
	}
	*s = Scan{Running: true, CatchUp: true, Since: since, Began: began, Finished: s.Finished}
}

// Receipt says which destination a replication consumer's progress is true for, and what that
// destination has confirmed. It needs Version8.
type Receipt struct {
	Address uint64 // a digest of the URL and the bucket; 0 before the first contact
	Replica bool

	// Of a replica, as in its ReplicaState.
	Copy            layout.RequestID
	Writes, Damaged uint64
	Diverged        bool // it refuses the source's history

	// Of an ordinary bucket: the last change that was made there.
	Key     string
	Change  uint64
	Deleted bool

	// If that was a delete: the last copy that was made and not deleted, if one is known.
	CopyKey    string
	CopyChange uint64
}

// Ordinary reports whether the destination is known not to be a replica.
func (r Receipt) Ordinary() bool { return r.Address != 0 && !r.Replica }

func (r *Receipt) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version8)
	c.Uint(&r.Address)
	c.Bool(&r.Replica)
	c.Fixed(r.Copy[:])
	c.Uint(&r.Writes)
	c.Uint(&r.Damaged)
	c.Bool(&r.Diverged)
	c.String(&r.Key, txn.MaxKeySize)
	c.Uint(&r.Change)
	c.Bool(&r.Deleted)
	c.String(&r.CopyKey, txn.MaxKeySize)
	c.Uint(&r.CopyChange)
}
