package verify

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A rowSource visits the registry's rows (key-value pairs) whose keys start with prefix, in key order, until visit
// returns txn.ErrStop. It must yield the same rows every time, and allow several scans to be in progress.
type rowSource func(prefix []byte, visit func(key, value []byte) error) error

// Cursors lets the registry's consistency check (rowCheck) reread rows that it has already passed. The check reads
// all rows in key order. The first byte of a key is the kind of row, so all rows of one kind come before those of
// the next kind.
//
// Some kinds must be compared with each other, and their keys sort in the same way apart from the first byte. For
// example, current and noncurrent object versions are both ordered by bucket and object key. While the check reads
// the later kind, it advances a cursor over the earlier kind to the matching row, as in a merge join.
//
// A backup that arrives as a stream cannot be reread. For a stream, Remember saves what the cursors will need in
// one list for each kind. Such a list is called a tape, and the cursors read the tapes instead of the rows.
type Cursors struct {
	source rowSource      // nil if the rows come from a stream, which cannot be reread
	Tapes  map[byte]*tape // used only for a stream; keyed by the kind of row
	stops  []func()
	err    error // errors from reading the source or a tape
}

// A cursor iterates over the rows of one kind.
type cursor struct {
	valid      bool
	Key, value []byte // the current row; Key omits the byte that gives the kind
	next       func() ([]byte, []byte, bool)
	Summary    func() uint64 // returns the summary of the current row; see summarize
}

// summarize reduces a row to its summary, a single number that holds all that the checks of later rows need from
// it. If the row is the reference count of an upload, the summary is that count. If the row is the current version
// of an object key, the summary combines the version's sequence number with a bit that says whether its version ID
// is "null"; see summaryOf.
func summarize(kind byte, value []byte) (summary uint64, err error) {
	if kind == txn.RowRefCount {
		err = codec.Decode(value, func(c *codec.Coder) { c.Uint(&summary) })
		return summary, err
	}
	var o objects.Object
	err = codec.Decode(value, o.Code)
	return summaryOf(&o), err
}

// Remember saves the key and summary of a row on a tape. It does nothing unless the rows come from a stream. The
// check must call it for every row that a cursor will need.
func (c *Cursors) Remember(kind byte, key []byte, summary uint64) {
	if c.source != nil {
		return
	}
	if c.Tapes == nil {
		c.Tapes = map[byte]*tape{}
	}
	if c.Tapes[kind] == nil {
		c.Tapes[kind] = &tape{}
	}
	c.Tapes[kind].add(key, summary)
}

// Open returns a cursor positioned at the first row of a kind. The check must already have passed all rows of that
// kind.
func (c *Cursors) Open(kind byte) *cursor {
	at := &cursor{}
	rows := func(yield func(key, value []byte) bool) {
		err := c.Tapes[kind].each(yield)
		c.err = errors.Join(c.err, err)
	}
	at.Summary = func() uint64 {
		summary, _ := binary.Uvarint(at.value)
		return summary
	}
	if c.source != nil {
		rows = func(yield func(key, value []byte) bool) {
			c.err = errors.Join(c.err, c.source([]byte{kind}, func(key, value []byte) error {
				if !yield(key[1:], value) {
					return txn.ErrStop
				}
				return nil
			}))
		}
		at.Summary = func() uint64 {
			summary, _ := summarize(kind, at.value) // the error is ignored, because the check already reported a malformed row when it first read that row
			return summary
		}
	}
	next, stop := iter.Pull2(rows)
	at.next, c.stops = next, append(c.stops, stop)
	at.advance()
	return at
}

// Close releases all cursors. If it returns an error, a cursor may have missed rows, and the problems that the
// check reported are unreliable.
func (c *Cursors) Close() error {
	for _, stop := range c.stops {
		stop()
	}
	for _, t := range c.Tapes {
		t.close()
	}
	return c.err
}

// namingHint returns a suffix for a problem message that says how many rows are bad, but not which. Such messages
// are needed because only a second pass can identify bad rows. A stream allows no second pass, and a second pass
// identifies only a limited number of rows.
func (c *Cursors) namingHint() string {
	if c.source == nil {
		return "; save the backup to a file and run partctl registry verify to name them"
	}
	return ", besides any that are named"
}

func (at *cursor) advance() { at.Key, at.value, at.valid = at.next() }

// Seek advances to the first row whose key is at least key, and reports whether that row has exactly this key.
func (at *cursor) Seek(key []byte) bool {
	for at.valid && bytes.Compare(at.Key, key) < 0 {
		at.advance()
	}
	return at.valid && bytes.Equal(at.Key, key)
}
