package objects

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file defines the types of change feeds. A change feed is the ordered list of a bucket's changes. Each
// change has a change number, which comes from an increasing counter in the bucket. Consumers read the feed,
// either to send notifications or to replicate the bucket. See ../feeds/DESIGN.md.
//
// A replication consumer copies from the source bucket, which has the feed, to a destination. The destination is
// either an ordinary bucket in any S3 store, or a replica: a read-only bucket in another Partstore cluster.

// FeedID identifies the change feed of a bucket. The ID stays the same for the life of the bucket, and differs
// from the ID that a deleted bucket with the same name had. Zero means no feed.
type FeedID uint64

// ChangeType says what a feed entry reports. The values are stored and must not change.
type ChangeType uint8

// The types of feed entries.
const (
	ChangePut        ChangeType = iota + 1 // a PUT, a form upload or an append
	ChangeCopy                             // a copy, or the new version that a move or a bucket restore creates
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
	Seq       uint64 // the bucket's change number; it increases, but may skip values
	Type      ChangeType
	Bucket    string
	Key       string
	VersionID VersionID // "" if the version was written while versioning was not enabled
	Size      int64
	ETag      string
	Time      time.Time
	Origin    txn.Origin
}

// CompletesMove reports whether e and the preceding entry, `before`, together form a move (a rename). In a move,
// the preceding entry is the copy to the new key, and e is the delete of the old key.
func (e FeedEntry) CompletesMove(before *FeedEntry) bool {
	return before.Type == ChangeCopy && (e.Type == ChangeDelete || e.Type == ChangeMarker) &&
		e.Key != before.Key && e.Time.Equal(before.Time) && e.Origin == before.Origin
}

// ConsumerKind says what a consumer does with the feed. The values are stored and must not change.
type ConsumerKind uint8

// The kinds of consumers.
const (
	ConsumerNotification ConsumerKind = iota + 1
	ConsumerReplication
)

// ConsumerID identifies a consumer. A feed has at most one consumer for each target (a webhook, message broker or
// remote bucket).
type ConsumerID struct {
	Bucket string
	Feed   FeedID
	Target string
}

// Subscription holds the rules that a bucket's notification or replication setting defines for one target.
type Subscription struct {
	Target string
	Rules  []byte // opaque to the registry
}

// Consumer is a reader of a feed, together with its position in that feed.
type Consumer struct {
	ConsumerID
	Kind  ConsumerKind
	Owner string // the owner of the bucket
	Rules []byte
	// all entries up to this change number were delivered or dropped, or will be handled by a Retry or by the Scan
	Cursor uint64
	Paused bool   // set when the registry is restored from a backup, until an operator resumes the consumer
	Lost   uint64 // the number of notifications that were dropped
	Error  string // the last failure, or "" after a success
	Scan   Scan

	Receipt Receipt // used only by a replication consumer

	// changes on new rules, dropped entries or a pause; progress that is reported with an older Epoch is refused
	Epoch    uint64
	LostSeen uint64 // the value of Lost when an operator last acknowledged the dropped notifications
	// when the bucket was deleted, or zero; it stays set even if a new bucket is created with the same name
	Deleted time.Time
}

// Scan is the progress of a replication consumer in comparing the source bucket with the destination, key by key.
type Scan struct {
	Running bool
	CatchUp bool // the scan must deliver changes that are not in the feed, for example because entries were dropped
	// a version that was last changed after this change number may not have been sent to the destination yet
	Since    uint64
	After    string    // all keys up to this one have been compared
	Began    time.Time // if CatchUp is set, the time of the oldest change that the scan must deliver
	Finished time.Time // when the last complete scan ended
}

// Retry records a key whose replication is postponed. Once it is stored, the consumer's cursor can advance past
// the key's undelivered entries.
type Retry struct {
	Key string
	// the change number of the key's oldest undelivered change; 0 if unknown, as for a key that a Scan found
	Seq   uint64
	Since time.Time // the time of that change
	// the last failure; "" if the key was postponed only because its transfer is slow or it is waiting for a
	// Rename
	Error string

	// Deleted is 0 unless the postponed changes include a delete by a client. Otherwise it is a change number: the
	// client has deleted what was written to the key before that number. The field needs cluster version 8.
	Deleted uint64

	Rename Rename // stored since cluster version 9
}

// Rename records whether the key of a Retry is the old key or the new key of a rename. Replication uses it to
// delay deleting the old key at the destination until the new key has been copied there.
type Rename struct {
	To  string // the new key, if the object at Retry.Key was renamed
	Seq uint64 // the change number of the feed entry that wrote the object to the new key

	// Size and ETag describe the object that was deleted from Retry.Key, if no new key was found in this bucket
	// (To is empty). The object may have been moved to another bucket, so replication uses them to look for it
	// there.
	Size int64
	ETag string

	Copied bool // the current object at Retry.Key was created by a copy, so Retry.Key may be the new key of a rename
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

// Code encodes or decodes the value of a Retry's row. It omits Key, which is part of the row's key.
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

// BeginCatchUp restarts the scan from the first key, to deliver changes that the feed lacks. These are the changes
// whose number is greater than `since`. `began` is the time of the oldest of them. If a catch-up is already
// pending, the new scan covers its changes too.
func (s *Scan) BeginCatchUp(since uint64, began time.Time) {
	if s.CatchUp {
		since, began = min(since, s.Since), txn.Earlier(began, s.Began)
	}
	*s = Scan{Running: true, CatchUp: true, Since: since, Began: began, Finished: s.Finished}
}

// Receipt records which destination a replication consumer has been writing to, and what that destination last
// confirmed. The consumer uses it to detect that the destination was replaced or has lost data. It needs cluster
// version 8.
type Receipt struct {
	Address uint64 // a digest of the destination's URL and bucket; 0 before the first contact
	Replica bool

	// If the destination is a replica, these are the last known values from its transfer.ReplicaState. Copy is a
	// random ID that the replica gets anew each time the source starts over with comparing all objects. Writes
	// counts the writes that the replica has received, and Damaged counts the versions that it has found
	// unreadable.
	Copy            layout.RequestID
	Writes, Damaged uint64
	// the replica refuses this source, because the source no longer seems to have changes that it sent earlier
	Diverged bool

	// If the destination is an ordinary bucket, these describe the last change that was replicated to it: the
	// object key, the change number, and whether the change was a delete.
	Key     string
	Change  uint64
	Deleted bool

	// If Deleted is set, these are the key and change number of the last object that was replicated and has not
	// been deleted since. They are zero if no such object is known. The consumer checks this object too, because a
	// deleted key would also be absent from a destination that has lost data.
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
