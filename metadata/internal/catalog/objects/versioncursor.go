package objects

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A row is a key-value pair in the registry's Pebble database. A tombstone is the marker that Pebble keeps for a
// deleted row until compaction. Tombstones slow down a scan that has to step over them.

// VersionCursor iterates over the versions of a bucket by key, and within a key from newest to oldest. It merges
// three kinds of rows, with one iterator for each: current objects (txn.RowObject), current delete markers
// (txn.RowMarker) and noncurrent versions (txn.RowVersion). It must read from a snapshot or a batch, so that all
// three are consistent.
//
// Adding a delete marker leaves a tombstone among the current objects, and deleting a noncurrent version leaves
// one among the noncurrent versions. Without a limit, a single move of either iterator could step over a long run
// of tombstones far ahead of the cursor. The cursor therefore uses Pebble's "WithLimit" methods, which stop at a
// given key.
type VersionCursor struct {
	bucket                  string
	objects, markers, Older *pebble.Iterator

	Key string // the key that the cursor is at
	// Current is the iterator that is at the current version of Key, either `objects` or `markers`. It is nil
	// after the last key.
	Current *pebble.Iterator
	inOlder bool   // the cursor is at a noncurrent version
	end     []byte // the exclusive upper bound for the row keys of Key's noncurrent versions
}

// NewVersionCursor returns a cursor over the keys with a prefix. Call Seek first, and Close at the end.
func NewVersionCursor(rows pebble.Reader, bucket, prefix string) (*VersionCursor, error) {
	c := &VersionCursor{bucket: bucket}
	open := func(it **pebble.Iterator, lower []byte) (err error) {
		*it, err = rows.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: txn.Successor(lower)})
		return err
	}
	err := errors.Join(
		open(&c.objects, ObjectKey(bucket, prefix)),
		open(&c.markers, MarkerKey(bucket, prefix)),
		open(&c.Older, appendEscaped(versionsPrefix(bucket), prefix)),
	)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Close closes the iterators. If Seek or another move returned false because of an error, Close returns that
// error.
func (c *VersionCursor) Close() (err error) {
	for _, it := range []*pebble.Iterator{c.objects, c.markers, c.Older} {
		if it != nil {
			err = errors.Join(err, it.Close())
		}
	}
	return err
}

// Seek moves to the current version of the first key that is greater than or equal to the given key.
func (c *VersionCursor) Seek(from string) bool {
	c.markers.SeekGE(MarkerKey(c.bucket, from))
	c.objects.SeekGEWithLimit(ObjectKey(c.bucket, from), c.objectLimit())
	return c.choose()
}

// NextKey moves to the current version of the next key.
func (c *VersionCursor) NextKey() bool {
	if c.Current == c.markers {
		return c.Seek(c.Key + "\x00")
	}
	c.objects.NextWithLimit(c.objectLimit())
	return c.choose()
}

// Next moves to the next older version of the key, or else to the next key.
func (c *VersionCursor) Next() bool {
	if !c.inOlder {
		return c.SeekOlder(math.MaxUint64) || c.NextKey()
	}
	c.Older.NextWithLimit(c.end)
	return c.atOlder() || c.NextKey()
}

// SeekOlder moves to the newest noncurrent version of c.Key whose Object.Seq is at most seq. Newer versions have a
// higher Seq. If SeekOlder returns false, the cursor is at no version, and Next and Version must not be called
// until another move has succeeded.
func (c *VersionCursor) SeekOlder(seq uint64) bool {
	c.end = txn.Successor(KeyVersionsPrefix(c.bucket, c.Key))
	c.Older.SeekGEWithLimit(VersionKey(c.bucket, c.Key, seq), c.end)
	return c.atOlder()
}

func (c *VersionCursor) atOlder() bool {
	c.inOlder = c.Older.Valid() && bytes.Compare(c.Older.Key(), c.end) < 0
	return c.inOlder
}

// objectLimit returns the row key at which the objects iterator should stop. That iterator need not look beyond
// the next delete marker, so the limit is the marker's row key with its kind changed from txn.RowMarker to
// txn.RowObject. objectLimit returns nil, meaning no limit, if no delete marker follows.
func (c *VersionCursor) objectLimit() []byte {
	if !c.markers.Valid() {
		return nil
	}
	return txn.RowKey(txn.RowObject, c.markers.Key()[1:])
}

// choose positions the cursor at the objects iterator or the markers iterator, whichever has the smaller key.
func (c *VersionCursor) choose() bool {
	c.Current, c.inOlder = nil, false
	switch {
	case c.objects.Error() != nil || c.markers.Error() != nil || c.Older.Error() != nil:
		return false
	case c.objects.Valid() && (!c.markers.Valid() || bytes.Compare(c.objects.Key()[1:], c.markers.Key()[1:]) < 0):
		c.Current = c.objects
	case c.markers.Valid():
		c.Current = c.markers
	default:
		return false
	}
	c.Key = string(c.Current.Key()[len(c.bucket)+2:])
	return true
}

// Version decodes the row that the cursor is at.
func (c *VersionCursor) Version() (v VersionRow, err error) {
	it := c.Older
	if v.Current = !c.inOlder; v.Current {
		it = c.Current
	}
	if err := codec.Decode(it.Value(), v.Code); err != nil {
		return v, fmt.Errorf("row %q: %w", it.Key(), err)
	}
	return v, nil
}
