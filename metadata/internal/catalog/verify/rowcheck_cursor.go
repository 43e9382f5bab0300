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

// A rowSource visits the rows with a prefix, in key order, until visit returns ErrStop. It shows
// the same rows every time, and several visits may be in progress.
type rowSource func(prefix []byte, visit func(key, value []byte) error) error

// Cursors let a rowCheck read a kind of row again, along with a later kind that has the same order.
type Cursors struct {
	source rowSource      // nil: the rows are a stream, which cannot be read again
	Tapes  map[byte]*tape // by kind: what is remembered of a stream instead
	stops  []func()
	err    error // of the source or a tape
}

// A cursor is at one row of a kind.
type cursor struct {
	valid      bool
	Key, value []byte // the key lacks the kind
	next       func() ([]byte, []byte, bool)
	Summary    func() uint64 // summarize for the row
}

// summarize returns all that later rows need to know of a row N, O or o.
func summarize(kind byte, value []byte) (summary uint64, err error) {
	if kind == txn.RowNames {
		err = codec.Decode(value, func(c *codec.Coder) { c.Uint(&summary) })
		return summary, err
	}
	var o objects.Object
	err = codec.Decode(value, o.Code)
	return summaryOf(&o), err
}

// Remember must get every row that a cursor will need.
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

// Open returns a cursor at the first row of a kind that the check has passed.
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
			summary, _ := summarize(kind, at.value) // the check has reported a malformed row
			return summary
		}
	}
	next, stop := iter.Pull2(rows)
	at.next, c.stops = next, append(c.stops, stop)
	at.advance()
	return at
}

// Close ends all cursors. After an error, the check's problems mean nothing.
func (c *Cursors) Close() error {
	for _, stop := range c.stops {
		stop()
	}
	for _, t := range c.Tapes {
		t.close()
	}
	return c.err
}

// namingHint ends the message about rows that are wrong but not named.
func (c *Cursors) namingHint() string {
	if c.source == nil {
		return "; save the backup to a file and run partctl registry verify to name them"
	}
	return ", besides any that are named"
}

func (at *cursor) advance() { at.Key, at.value, at.valid = at.next() }

// Seek advances to the first row from a key on, and reports whether it has that key.
func (at *cursor) Seek(key []byte) bool {
	for at.valid && bytes.Compare(at.Key, key) < 0 {
		at.advance()
	}
	return at.valid && bytes.Equal(at.Key, key)
}
