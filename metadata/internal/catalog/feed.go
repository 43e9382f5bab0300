package catalog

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
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A feed is the ordered list of a bucket's changes. It exists only while it has consumers. Each
// entry is written in the same batch as its change.

// Errors of change feeds.
var (
	ErrFeedFull        = fmt.Errorf("%w: the bucket has too many undelivered notifications", ErrUnavailable)
	ErrConsumerChanged = errors.New("the consumer was changed or removed")
)

// feedRef identifies a feed. The bucket may have been deleted.
type feedRef struct {
	Bucket string
	ID     FeedID
}

func (b *Bucket) feedRef() feedRef     { return feedRef{b.Name, b.Feed} }
func (id ConsumerID) feedRef() feedRef { return feedRef{id.Bucket, id.Feed} }

func (f *feedRef) code(c *codec.Coder) {
	c.String(&f.Bucket, maxNameSize)
	c.Uint((*uint64)(&f.ID))
}

// feedsPrefix selects the rows of a kind in all feeds of a bucket, or of all buckets for "".
func feedsPrefix(kind byte, bucket string) []byte {
	if bucket == "" {
		return []byte{kind}
	}
	return append(rowKey(kind, []byte(bucket)), 0)
}

// key is the feed's rowFeed, or the prefix of its rows of another kind.
func (f feedRef) key(kind byte) []byte {
	key := append(make([]byte, 0, len(f.Bucket)+18), kind)
	return be64(append(append(key, f.Bucket...), 0), uint64(f.ID))
}

func (f feedRef) entryKey(seq uint64) []byte { return be64(f.key(rowEntry), seq) }

// splitFeedKey undoes feedRef.key for a key without its first byte, and returns what follows.
func splitFeedKey(key []byte) (f feedRef, rest []byte, err error) {
	for i, b := range key {
		if b == 0 && len(key) >= i+9 {
			return feedRef{string(key[:i]), FeedID(binary.BigEndian.Uint64(key[i+1:]))}, key[i+9:], nil
		}
	}
	return f, nil, codec.ErrMalformed
}

// feedOffset counts entries and their bytes from the start of a feed. The size of any range is the
// difference of two offsets, so nothing has to scan a backlog.
type feedOffset struct{ Entries, Bytes int64 }

func (o *feedOffset) code(c *codec.Coder) {
	c.Size(&o.Entries)
	c.Size(&o.Bytes)
}

// feedRow is the state of a feed. Its entries are those above Trimmed, up to Head.
type feedRow struct {
	Owner         string // of the bucket
	Trimmed, Head uint64
	Start, End    feedOffset // of the first entry, and after the last one
	Time          time.Time  // of the last entry; used for a command without a clock

	Deleted time.Time           // when the bucket was deleted
	Expires layout.RegistryTime // when the backlog of the deleted bucket is dropped; 0 while it exists
}

func (f *feedRow) code(c *codec.Coder) {
	c.String(&f.Owner, maxNameSize)
	c.Uint(&f.Trimmed)
	c.Uint(&f.Head)
	f.Start.code(c)
	f.End.code(c)
	c.Time(&f.Time)
	if c.Uint((*uint64)(&f.Expires)); f.Expires != 0 {
		c.Time(&f.Deleted)
	}
}

// readFeed returns the state of a feed that another row refers to.
func readFeed(rows pebble.Reader, ref feedRef) (f feedRow, err error) {
	found, err := getRow(rows, ref.key(rowFeed), f.code)
	if err == nil && !found {
		err = fmt.Errorf("%w: feed %x of bucket %q is missing", codec.ErrMalformed, ref.ID, ref.Bucket)
	}
	return f, err
}

// entryRow is an entry and its offset. Bucket and Seq are in the key.
type entryRow struct {
	FeedEntry
	offset feedOffset
}

func (e *entryRow) code(c *codec.Coder) {
	e.offset.code(c)
	codec.Uint(c, &e.Type, ChangeAbort)
	c.String(&e.Key, maxKeySize)
	e.VersionID.code(c)
	c.Size(&e.Size)
	c.String(&e.ETag, maxNameSize)
	c.Time(&e.Time)
	e.Origin.code(c)
}

// entryOf returns the entry for a change of o.
func entryOf(change ChangeType, o *Object) FeedEntry {
	return FeedEntry{Type: change, Key: o.Key, VersionID: o.VersionID, Size: o.Size, ETag: o.ETag}
}

// nextChange takes a change number for a feed entry. It returns 0 if the bucket has no feed.
func (b *bucketState) nextChange() uint64 {
	if b.Feed == 0 {
		return 0
	}
	return b.takeSeq()
}

// takeSeq takes the next change number. In a replicated bucket the numbers follow the clock, so a
// source that returns to an earlier state does not reuse those that its destinations have. They
// do so in a promoted replica too, so that its versions and those of its former source sort by time.
func (b *bucketState) takeSeq() uint64 {
	if b.Seq++; b.Replicated || b.Promoted() {
		b.followClock()
	}
	return b.Seq
}

// followClock raises the change number to the time in microseconds.
func (b *bucketState) followClock() {
	if b.m.meta.version() >= Version8 {
		b.Seq = max(b.Seq, uint64(max(0, b.m.now.UnixMicro())))
	}
}

// record reports a change to the bucket's feed and to this node's listeners. It fills in the bucket,
// time and origin, and takes a change number unless the caller has just done so. The caller must
// save b afterwards.
func (b *bucketState) record(e FeedEntry) error {
	m := b.m
	e.Bucket, e.Time, e.Origin = b.Name, m.now, m.origin
	if b.Feed == 0 {
		e.Seq = 0
		m.announce(&b.Bucket, e)
		return nil
	}
	ref := b.feedRef()
	feed, err := readFeed(m.batch, ref)
	if err != nil {
		return err
	}
	if e.Seq <= feed.Head {
		e.Seq = b.nextChange()
	}
	if e.Time.IsZero() {
		e.Time = feed.Time
	}
	key := ref.entryKey(e.Seq)
	value, err := codec.Encode((&entryRow{e, feed.End}).code)
	if err != nil {
		return err
	}
	feed.Head, feed.Time = e.Seq, e.Time
	feed.End = feedOffset{feed.End.Entries + 1, feed.End.Bytes + int64(len(key)+len(value))}
	m.announce(&b.Bucket, e)
	return errors.Join(m.set(key, value), m.put(ref.key(rowFeed), feed.code))
}

// recordChange is record for a change that leaves o in place. It may set o.Changed, so it must
// come before o is written.
func (b *bucketState) recordChange(change ChangeType, o *Object) error {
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

// rewrite stores a version whose tags, ACL or lock may differ from before, and saves b.
func (b *bucketState) rewrite(v *versionRow, before *Optional) error {
	var err error
	if change := changeInPlace(before, &v.Optional); change != 0 {
		err = b.recordChange(change, &v.Object)
	}
	return errors.Join(err, b.m.putVersion(v), b.save())
}

// eachEntry visits the entries above a change number. Callers start at a cursor or at Trimmed, and
// so never step over the tombstones of trimmed entries.
func eachEntry(rows pebble.Reader, ref feedRef, after uint64, visit func(*entryRow) error) error {
	if after == math.MaxUint64 {
		return nil
	}
	return scanRange(rows, ref.entryKey(after+1), successor(ref.key(rowEntry)), func(key, value []byte) error {
		e := entryRow{FeedEntry: FeedEntry{Bucket: ref.Bucket, Seq: binary.BigEndian.Uint64(key[len(key)-8:])}}
		if err := codec.Decode(value, e.code); err != nil {
			return err
		}
		return visit(&e)
	})
}

// entryAfter returns the first entry above a change number. If there is none, only the offset is
// set, to the end of the feed.
func (f *feedRow) entryAfter(rows pebble.Reader, ref feedRef, after uint64) (next entryRow, err error) {
	if next.offset = f.End; after >= f.Head {
		return next, nil
	}
	err = eachEntry(rows, ref, max(after, f.Trimmed), func(e *entryRow) error {
		next = *e
		return errStop
	})
	return next, err
}

// copier is a Replica whose latest log entries may exist on only one node.
type copier interface {
	// AwaitCopy waits until a second node has the log up to an index, if there is such a node.
	AwaitCopy(ctx context.Context, index uint64) error
}

// FeedEntries returns up to limit entries above a change number, in order, from this node's copy.
// It returns only entries that survive the loss of this node, and ErrConsumerChanged if the feed
// no longer exists.
func (r *Catalog) FeedEntries(ctx context.Context, id ConsumerID, after uint64, limit int) (entries []FeedEntry, err error) {
	var at Position
	err = r.asTheyAre(func(rows pebble.Reader) (err error) {
		var feed feedRow
		if err := find(rows, id.feedRef().key(rowFeed), feed.code, ErrConsumerChanged); err != nil || after >= feed.Head || limit <= 0 {
			return err
		}
		at, err = ReadPosition(rows)
		return cmp.Or(err, eachEntry(rows, id.feedRef(), max(after, feed.Trimmed), func(e *entryRow) error {
			if entries = append(entries, e.FeedEntry); len(entries) == limit {
				return errStop
			}
			return nil
		}))
	})
	if c, ok := r.replica.(copier); ok && err == nil && len(entries) > 0 {
		err = c.AwaitCopy(ctx, at.Index)
	}
	if err != nil {
		return nil, err
	}
	return entries, nil
}
