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

// ChangeNumber returns the number of a bucket's last numbered change, or 0. Every later change
// gets a higher one.
func (r *Catalog) ChangeNumber(ctx context.Context, bucket string) (uint64, error) {
	var u UsageRow
	err := r.readBucketRow(ctx, bucket, UsageKey(bucket), u.Code)
	return u.Seq, err
}

// FeedRef identifies a feed. The bucket may have been deleted.
type FeedRef struct {
	Bucket string
	ID     FeedID
}

func (b *Bucket) FeedRef() FeedRef { return FeedRef{b.Name, b.Feed} }

func (f *FeedRef) Code(c *codec.Coder) {
	c.String(&f.Bucket, txn.MaxNameSize)
	c.Uint((*uint64)(&f.ID))
}

// FeedsPrefix selects the rows of a kind in all feeds of a bucket, or of all buckets for "".
func FeedsPrefix(kind byte, bucket string) []byte {
	if bucket == "" {
		return []byte{kind}
	}
	return append(txn.RowKey(kind, []byte(bucket)), 0)
}

// Key is the feed's RowFeed, or the prefix of its rows of another kind.
func (f FeedRef) Key(kind byte) []byte {
	key := append(make([]byte, 0, len(f.Bucket)+18), kind)
	return txn.Be64(append(append(key, f.Bucket...), 0), uint64(f.ID))
}

func (f FeedRef) EntryKey(seq uint64) []byte { return txn.Be64(f.Key(txn.RowEntry), seq) }

// SplitFeedKey undoes FeedRef.Key for a key without its first byte, and returns what follows.
func SplitFeedKey(key []byte) (f FeedRef, rest []byte, err error) {
	for i, b := range key {
		if b == 0 && len(key) >= i+9 {
			return FeedRef{string(key[:i]), FeedID(binary.BigEndian.Uint64(key[i+1:]))}, key[i+9:], nil
		}
	}
	return f, nil, codec.ErrMalformed
}

// FeedOffset counts entries and their bytes from the start of a feed. The size of any range is the
// difference of two offsets, so nothing has to scan a backlog.
type FeedOffset struct{ Entries, Bytes int64 }

func (o *FeedOffset) Code(c *codec.Coder) {
	c.Size(&o.Entries)
	c.Size(&o.Bytes)
}

// FeedRow is the state of a feed. Its entries are those above Trimmed, up to Head.
type FeedRow struct {
	Owner         string // of the bucket
	Trimmed, Head uint64
	Start, End    FeedOffset // of the first entry, and after the last one
	Time          time.Time  // of the last entry; used for a command without a clock

	Deleted time.Time           // when the bucket was deleted
	Expires layout.RegistryTime // when the backlog of the deleted bucket is dropped; 0 while it exists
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

// ReadFeed returns the state of a feed that another row refers to.
func ReadFeed(rows pebble.Reader, ref FeedRef) (f FeedRow, err error) {
	found, err := txn.GetRow(rows, ref.Key(txn.RowFeed), f.Code)
	if err == nil && !found {
		err = fmt.Errorf("%w: feed %x of bucket %q is missing", codec.ErrMalformed, ref.ID, ref.Bucket)
	}
	return f, err
}

// EntryRow is an entry and its offset. Bucket and Seq are in the key.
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

// nextChange takes a change number for a feed entry. It returns 0 if the bucket has no feed.
func (b *BucketState) nextChange() uint64 {
	if b.Feed == 0 {
		return 0
	}
	return b.takeSeq()
}

// takeSeq takes the next change number. In a replicated bucket the numbers follow the clock, so a
// source that returns to an earlier state does not reuse those that its destinations have. They
// do so in a promoted replica too, so that its versions and those of its former source sort by time.
func (b *BucketState) takeSeq() uint64 {
	if b.Seq++; b.Replicated || b.Promoted() {
		b.FollowClock()
	}
	return b.Seq
}

// FollowClock raises the change number to the time in microseconds.
func (b *BucketState) FollowClock() {
	if b.M.Meta.Version() >= txn.Version8 {
		b.Seq = max(b.Seq, uint64(max(0, b.M.Now.UnixMicro())))
	}
}

// record reports a change to the bucket's feed and to this node's listeners. It fills in the bucket,
// time and origin, and takes a change number unless the caller has just done so. The caller must
// save b afterwards.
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

// RecordChange is record for a change that leaves o in place. It may set o.Changed, so it must
// come before o is written.
func (b *BucketState) RecordChange(change ChangeType, o *Object) error {
	e := entryOf(change, o)
	if e.Seq = b.nextChange(); b.Replicated {
		o.Changed = e.Seq
	}
	return b.record(e)
}

// changeInPlace classifies a change of tags, ACL or lock. It returns 0 if they are all the same.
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

// Rewrite stores a version whose tags, ACL or lock may differ from before, and saves b.
func (b *BucketState) Rewrite(v *VersionRow, before *Optional) error {
	var err error
	if change := changeInPlace(before, &v.Optional); change != 0 {
		err = b.RecordChange(change, &v.Object)
	}
	return errors.Join(err, b.M.PutVersion(v), b.Save())
}

// eachEntry visits the entries above a change number. Callers start at a cursor or at Trimmed, and
// so never step over the tombstones of trimmed entries.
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

// EntryAfter returns the first entry above a change number. If there is none, only the offset is
// set, to the end of the feed.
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

// FeedEntries returns up to limit entries above a change number, in order, from this node's copy.
// It returns only entries that survive the loss of this node, and ErrConsumerChanged if the feed
// no longer exists.
func (r *Catalog) FeedEntries(ctx context.Context, id ConsumerID, after uint64, limit int) (entries []FeedEntry, err error) {
	var at txn.Position
	err = r.db.AsTheyAre(func(rows pebble.Reader) (err error) {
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

// VersionBefore returns the newest noncurrent version of a key below a change number, from this node's
// copy. For a delete marker's number, that is the version which the marker has hidden.
func (r *Catalog) VersionBefore(bucket, key string, seq uint64) (o Object, found bool, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
		v, err := VersionBelow(rows, &VersionRow{Object: Object{Bucket: bucket, Key: key, Seq: seq}})
		if found = v != nil; found {
			o = v.Object
		}
		return err
	})
	return o, found, err
}

// Excess returns the lowest change number above which the entries take at most keep bytes. It
// bisects, so it reads at most 64 entries.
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

// EndOfMove returns the number of a move's second entry if seq is that of its first, and otherwise seq.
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
