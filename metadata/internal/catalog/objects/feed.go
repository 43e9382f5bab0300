package objects

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A change feed is the ordered list of a bucket's changes that its consumers (notifications and replication) have
// yet to deliver. Each change has a change number, which comes from an increasing counter in the bucket. The
// feed's state and each of its entries is a row, a key-value pair in Pebble. The first byte of a row's key is its
// kind, such as txn.RowFeed. See ../feeds/DESIGN.md.

// ChangeNumber returns the number of a bucket's last change. Every later change gets a higher number. Changes are
// numbered only if the bucket is versioned or has a feed, so the result may be 0.
func (r *Catalog) ChangeNumber(ctx context.Context, bucket string) (uint64, error) {
	var u UsageRow
	err := r.readBucketRow(ctx, bucket, UsageKey(bucket), u.Code)
	return u.Seq, err
}

// FeedRef identifies a change feed. A feed is kept for a time after its bucket is deleted, so the bucket may no
// longer exist.
type FeedRef struct {
	Bucket string
	ID     FeedID
}

func (b *Bucket) FeedRef() FeedRef { return FeedRef{b.Name, b.Feed} }

func (f *FeedRef) Code(c *codec.Coder) {
	c.String(&f.Bucket, txn.MaxNameSize)
	c.Uint((*uint64)(&f.ID))
}

// FeedsPrefix returns the key prefix of the rows of one kind in all feeds of a bucket, or of all buckets if bucket
// is "".
func FeedsPrefix(kind byte, bucket string) []byte {
	if bucket == "" {
		return []byte{kind}
	}
	return append(txn.RowKey(kind, []byte(bucket)), 0)
}

// Key returns the key of the feed's own row if kind is txn.RowFeed. For any other kind, it returns the prefix of
// the feed's rows of that kind.
func (f FeedRef) Key(kind byte) []byte {
	key := append(make([]byte, 0, len(f.Bucket)+18), kind)
	return txn.Be64(append(append(key, f.Bucket...), 0), uint64(f.ID))
}

func (f FeedRef) EntryKey(seq uint64) []byte { return txn.Be64(f.Key(txn.RowEntry), seq) }

// SplitFeedKey is the inverse of FeedRef.Key. The caller must remove the first byte of the key, its kind. rest is
// the part of the key after the feed ID.
func SplitFeedKey(key []byte) (f FeedRef, rest []byte, err error) {
	for i, b := range key {
		if b == 0 && len(key) >= i+9 {
			return FeedRef{string(key[:i]), FeedID(binary.BigEndian.Uint64(key[i+1:]))}, key[i+9:], nil
		}
	}
	return f, nil, codec.ErrMalformed
}

// FeedOffset is a position in a feed, given as the number of entries and bytes that were ever appended before that
// position. The size of any range of entries is the difference of two offsets, so it can be computed without a
// scan.
type FeedOffset struct{ Entries, Bytes int64 }

func (o *FeedOffset) Code(c *codec.Coder) {
	c.Size(&o.Entries)
	c.Size(&o.Bytes)
}

// FeedRow is the state of a feed. The feed holds the entries whose change number is greater than Trimmed and at
// most Head.
type FeedRow struct {
	Owner         string // the owner of the bucket
	Trimmed, Head uint64
	Start, End    FeedOffset // the offsets of the first entry and of the end of the feed
	// the time of the last entry; reused for the next entry if the command that writes it carries no wall-clock
	// time
	Time time.Time

	Deleted time.Time           // when the bucket was deleted
	Expires layout.RegistryTime // when the entries of the deleted bucket are dropped; 0 while the bucket exists
}

func (f *FeedRow) Code(c *codec.Coder) {
	c.String(&f.Owner, txn.MaxNameSize)
	c.Uint(&f.Trimmed)
	c.Uint(&f.Head)
	f.Start.Code(c)
	f.End.Code(c)
	c.Time(&f.Time)
	if c.Uint((*uint64)(&f.Expires)); f.Expires != 0 {
		c.Time(&f.Deleted)
	}
}

// ReadFeed returns the state of a feed that must exist because another row refers to it. If the feed is missing,
// the registry is corrupt, and the error wraps codec.ErrMalformed.
func ReadFeed(rows pebble.Reader, ref FeedRef) (f FeedRow, err error) {
	found, err := txn.GetRow(rows, ref.Key(txn.RowFeed), f.Code)
	if err == nil && !found {
		err = fmt.Errorf("%w: feed %x of bucket %q is missing", codec.ErrMalformed, ref.ID, ref.Bucket)
	}
	return f, err
}

// EntryRow is a stored feed entry and its offset. Bucket and Seq are stored in the row's key, not in its value.
type EntryRow struct {
	FeedEntry
	Offset FeedOffset
}

func (e *EntryRow) Code(c *codec.Coder) {
	e.Offset.Code(c)
	codec.Uint(c, &e.Type, ChangeAbort)
	c.String(&e.Key, txn.MaxKeySize)
	e.VersionID.Code(c)
	c.Size(&e.Size)
	c.String(&e.ETag, txn.MaxNameSize)
	c.Time(&e.Time)
	e.Origin.Code(c)
}

// entryOf returns the entry for a change of o.
func entryOf(change ChangeType, o *Object) FeedEntry {
	return FeedEntry{Type: change, Key: o.Key, VersionID: o.VersionID, Size: o.Size, ETag: o.ETag}
}

// nextChange assigns a change number for a feed entry. It returns 0 if the bucket has no feed.
func (b *BucketState) nextChange() uint64 {
	if b.Feed == 0 {
		return 0
	}
	return b.takeSeq()
}

// takeSeq assigns the next change number. In two cases, it raises the number to at least the wall-clock time in
// microseconds (see FollowClock):
//
//   - The bucket is replicated. A restore of the registry from a backup sets the counter back. Following the clock
//     keeps the bucket from reusing numbers that its replication destinations already have.
//   - The bucket was a read-only replica of a source bucket and has been made writable (promoted). Both buckets
//     may now accept writes. Following the clock makes their change numbers comparable: a later write has a higher
//     number, whichever bucket received it.
func (b *BucketState) takeSeq() uint64 {
	if b.Seq++; b.Replicated || b.Promoted() {
		b.FollowClock()
	}
	return b.Seq
}

// FollowClock raises the change number to at least the command's wall clock, in microseconds since 1970. It does
// nothing below cluster version 8.
func (b *BucketState) FollowClock() {
	if b.M.Meta.Version() >= txn.Version8 {
		b.Seq = max(b.Seq, uint64(max(0, b.M.Now.UnixMicro())))
	}
}

// record appends a change to the bucket's feed, and queues it for the in-memory subscribers on this node (see
// Listener). It fills in the entry's bucket, time and origin (the request that caused the change). It also assigns
// a change number, unless e.Seq is already higher than the number of the feed's last entry. The caller must call
// b.Save afterwards.
func (b *BucketState) record(e FeedEntry) error {
	m := b.M
	e.Bucket, e.Time, e.Origin = b.Name, m.Now, m.Origin
	if b.Feed == 0 {
		e.Seq = 0
		m.announce(&b.Bucket, e)
		return nil
	}
	ref := b.FeedRef()
	feed, err := ReadFeed(m.Batch, ref)
	if err != nil {
		return err
	}
	if e.Seq <= feed.Head {
		e.Seq = b.nextChange()
	}
	if e.Time.IsZero() {
		e.Time = feed.Time
	}
	key := ref.EntryKey(e.Seq)
	value, err := codec.Encode((&EntryRow{e, feed.End}).Code)
	if err != nil {
		return err
	}
	feed.Head, feed.Time = e.Seq, e.Time
	feed.End = FeedOffset{feed.End.Entries + 1, feed.End.Bytes + int64(len(key)+len(value))}
	m.announce(&b.Bucket, e)
	return errors.Join(m.Set(key, value), m.Put(ref.Key(txn.RowFeed), feed.Code))
}

// RecordChange adds a feed entry for a change to the version o. It must not be used for the removal of a version.
// In a replicated bucket it stores the entry's change number in o.Changed, so the caller must write the row of o
// afterwards.
func (b *BucketState) RecordChange(change ChangeType, o *Object) error {
	e := entryOf(change, o)
	if e.Seq = b.nextChange(); b.Replicated {
		o.Changed = e.Seq
	}
	return b.record(e)
}

// changeInPlace returns the type of feed entry for a change of a version's tags, ACL or lock. It returns 0 if none
// of them has changed.
func changeInPlace(before, after *Optional) ChangeType {
	switch {
	case len(before.Tags) > 0 && len(after.Tags) == 0:
		return ChangeTagsDelete
	case !maps.Equal(before.Tags, after.Tags):
		return ChangeTagsPut
	case before.PublicRead != after.PublicRead || before.Lock != after.Lock:
		return ChangeAccess
	}
	return 0
}

// Rewrite stores a version whose tags, ACL or lock may have changed, records the change in the feed, and saves b.
// `before` holds the previous tags, ACL and lock.
func (b *BucketState) Rewrite(v *VersionRow, before *Optional) error {
	var err error
	if change := changeInPlace(before, &v.Optional); change != 0 {
		err = b.RecordChange(change, &v.Object)
	}
	return errors.Join(err, b.M.PutVersion(v), b.Save())
}

// eachEntry visits the entries whose change number is greater than `after`. Callers pass at least FeedRow.Trimmed,
// so the scan does not have to step over the tombstones that Pebble keeps for deleted entries.
func eachEntry(rows pebble.Reader, ref FeedRef, after uint64, visit func(*EntryRow) error) error {
	if after == math.MaxUint64 {
		return nil
	}
	return txn.ScanRange(rows, ref.EntryKey(after+1), txn.Successor(ref.Key(txn.RowEntry)), func(key, value []byte) error {
		e := EntryRow{FeedEntry: FeedEntry{Bucket: ref.Bucket, Seq: binary.BigEndian.Uint64(key[len(key)-8:])}}
		if err := codec.Decode(value, e.Code); err != nil {
			return err
		}
		return visit(&e)
	})
}

// EntryAfter returns the first entry whose change number is greater than `after`. If there is none, it returns an
// empty entry whose Offset is the end of the feed.
func (f *FeedRow) EntryAfter(rows pebble.Reader, ref FeedRef, after uint64) (next EntryRow, err error) {
	if next.Offset = f.End; after >= f.Head {
		return next, nil
	}
	err = eachEntry(rows, ref, max(after, f.Trimmed), func(e *EntryRow) error {
		next = *e
		return txn.ErrStop
	})
	return next, err
}

// FeedEntries returns, in order, up to limit entries whose change number is greater than `after`. It reads this
// node's copy of the registry. Unless this is the only node of the cluster, it then waits until another node has
// stored the entries too, so that they survive the loss of this node. It returns ErrConsumerChanged if the feed no
// longer exists.
func (r *Catalog) FeedEntries(ctx context.Context, id ConsumerID, after uint64, limit int) (entries []FeedEntry, err error) {
	var at txn.Position
	err = r.db.ReadLocal(func(rows pebble.Reader) (err error) {
		var feed FeedRow
		if err := txn.Find(rows, id.FeedRef().Key(txn.RowFeed), feed.Code, txn.ErrConsumerChanged); err != nil || after >= feed.Head || limit <= 0 {
			return err
		}
		at, err = txn.ReadPosition(rows)
		return cmp.Or(err, eachEntry(rows, id.FeedRef(), max(after, feed.Trimmed), func(e *EntryRow) error {
			if entries = append(entries, e.FeedEntry); len(entries) == limit {
				return txn.ErrStop
			}
			return nil
		}))
	})
	if err == nil && len(entries) > 0 {
		err = r.db.Replica.AwaitCopy(ctx, at.Index)
	}
	if err != nil {
		return nil, err
	}
	return entries, nil
}

// VersionBefore returns the newest noncurrent version of a key whose change number is less than seq. If seq is the
// number of a delete marker, that is the version which the marker hides. It reads this node's copy, which may lag.
func (r *Catalog) VersionBefore(bucket, key string, seq uint64) (o Object, found bool, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		v, err := VersionBelow(rows, &VersionRow{Object: Object{Bucket: bucket, Key: key, Seq: seq}})
		if found = v != nil; found {
			o = v.Object
		}
		return err
	})
	return o, found, err
}

// Excess returns the change number up to which entries must be dropped so that the remaining ones take at most
// `keep` bytes. It returns 0 if the feed is already small enough, or if `keep` is negative. It uses a binary
// search over the 64-bit change numbers, so it reads at most 64 entries.
func (f *FeedRow) Excess(rows pebble.Reader, ref FeedRef, keep int64) (uint64, error) {
	if keep < 0 || f.End.Bytes-f.Start.Bytes <= keep {
		return 0, nil
	}
	low, high := f.Trimmed, f.Head
	for low < high {
		middle := low + (high-low)/2
		next, err := f.EntryAfter(rows, ref, middle)
		if err != nil {
			return 0, err
		}
		if f.End.Bytes-next.Offset.Bytes <= keep {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low, nil
}

// EndOfMove helps callers keep the two entries of a renamed (moved) object together. The first entry is the copy
// to the new key, and the second is the delete of the old key. If seq is the change number of such a first entry,
// EndOfMove returns the number of the second entry. For any other entry, it returns seq.
func (f *FeedRow) EndOfMove(rows pebble.Reader, ref FeedRef, seq uint64) (uint64, error) {
	if seq == 0 {
		return 0, nil
	}
	first, err := f.EntryAfter(rows, ref, seq-1)
	second, err2 := f.EntryAfter(rows, ref, seq)
	if first.Seq == seq && second.CompletesMove(&first.FeedEntry) {
		seq = second.Seq
	}
	return seq, errors.Join(err, err2)
}
