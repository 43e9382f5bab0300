package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// versionCursor walks the versions of a bucket by key, and within a key from newest to oldest. It
// merges the rows o, O and v. Give it a snapshot or a batch, so that all three are of one instant.
//
// A delete marker leaves a Pebble tombstone among the o rows, and an expired version leaves one
// among the v rows. The cursor reads both with a limit, so it never steps over the tombstones of
// keys that it does not reach.
type versionCursor struct {
	bucket                  string
	objects, markers, older *pebble.Iterator

	key     string           // the key that the cursor is at
	current *pebble.Iterator // objects or markers, whichever has that key; nil at the end
	inOlder bool             // the cursor is at a noncurrent version
	end     []byte           // above the v rows of the key
}

// newVersionCursor returns a cursor over the keys with a prefix. Call seek first, and close at the end.
func newVersionCursor(rows pebble.Reader, bucket, prefix string) (*versionCursor, error) {
	c := &versionCursor{bucket: bucket}
	open := func(it **pebble.Iterator, lower []byte) (err error) {
		*it, err = rows.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: successor(lower)})
		return err
	}
	err := errors.Join(
		open(&c.objects, objectKey(bucket, prefix)),
		open(&c.markers, markerKey(bucket, prefix)),
		open(&c.older, appendEscaped(versionsPrefix(bucket), prefix)),
	)
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// close returns the error, if any, that made a move report false.
func (c *versionCursor) close() (err error) {
	for _, it := range []*pebble.Iterator{c.objects, c.markers, c.older} {
		if it != nil {
			err = errors.Join(err, it.Close())
		}
	}
	return err
}

// seek moves to the current version of the first key that is not below from.
func (c *versionCursor) seek(from string) bool {
	c.markers.SeekGE(markerKey(c.bucket, from))
	c.objects.SeekGEWithLimit(objectKey(c.bucket, from), c.objectLimit())
	return c.choose()
}

// nextKey moves to the current version of the next key.
func (c *versionCursor) nextKey() bool {
	if c.current == c.markers {
		return c.seek(c.key + "\x00")
	}
	c.objects.NextWithLimit(c.objectLimit())
	return c.choose()
}

// next moves to the next older version of the key, or else to the next key.
func (c *versionCursor) next() bool {
	if !c.inOlder {
		return c.seekOlder(math.MaxUint64) || c.nextKey()
	}
	c.older.NextWithLimit(c.end)
	return c.atOlder() || c.nextKey()
}

// seekOlder moves to the newest noncurrent version of the key whose number is at most seq. If there
// is none, only seek and nextKey may follow.
func (c *versionCursor) seekOlder(seq uint64) bool {
	c.end = successor(keyVersionsPrefix(c.bucket, c.key))
	c.older.SeekGEWithLimit(versionKey(c.bucket, c.key, seq), c.end)
	return c.atOlder()
}

func (c *versionCursor) atOlder() bool {
	c.inOlder = c.older.Valid() && bytes.Compare(c.older.Key(), c.end) < 0
	return c.inOlder
}

// objectLimit is where the o row of the next marker's key would be; nil if no marker follows.
func (c *versionCursor) objectLimit() []byte {
	if !c.markers.Valid() {
		return nil
	}
	return rowKey(rowObject, c.markers.Key()[1:])
}

// choose moves to the smaller of the keys that objects and markers are at.
func (c *versionCursor) choose() bool {
	c.current, c.inOlder = nil, false
	switch {
	case c.objects.Error() != nil || c.markers.Error() != nil || c.older.Error() != nil:
		return false
	case c.objects.Valid() && (!c.markers.Valid() || bytes.Compare(c.objects.Key()[1:], c.markers.Key()[1:]) < 0):
		c.current = c.objects
	case c.markers.Valid():
		c.current = c.markers
	default:
		return false
	}
	c.key = string(c.current.Key()[len(c.bucket)+2:])
	return true
}

// version decodes the row that the cursor is at.
func (c *versionCursor) version() (v versionRow, err error) {
	it := c.older
	if v.current = !c.inOlder; v.current {
		it = c.current
	}
	if err := codec.Decode(it.Value(), v.code); err != nil {
		return v, fmt.Errorf("row %q: %w", it.Key(), err)
	}
	return v, nil
}
