package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A rowSource visits the rows with a prefix, in key order, until visit returns errStop. It shows
// the same rows every time, and several visits may be in progress.
type rowSource func(prefix []byte, visit func(key, value []byte) error) error

// cursors let a rowCheck read a kind of row again, along with a later kind that has the same order.
type cursors struct {
	source rowSource      // nil: the rows are a stream, which cannot be read again
	tapes  map[byte]*tape // by kind: what is remembered of a stream instead
	stops  []func()
	err    error // of the source
}

// A cursor is at one row of a kind.
type cursor struct {
	valid      bool
	key, value []byte // the key lacks the kind
	next       func() ([]byte, []byte, bool)
	summary    func() uint64 // summarize for the row
}

// summarize returns all that later rows need to know of a row N, O or o.
func summarize(kind byte, value []byte) (summary uint64, err error) {
	if kind == rowNames {
		err = codec.Decode(value, func(c *codec.Coder) { c.Uint(&summary) })
		return summary, err
	}
	var o Object
	err = codec.Decode(value, o.code)
	return summaryOf(&o), err
}

// remember must get every row that a cursor will need.
func (c *cursors) remember(kind byte, key []byte, summary uint64) {
	if c.source != nil {
		return
	}
	if c.tapes == nil {
		c.tapes = map[byte]*tape{}
	}
	if c.tapes[kind] == nil {
		c.tapes[kind] = &tape{}
	}
	c.tapes[kind].add(key, summary)
}

// open returns a cursor at the first row of a kind that the check has passed.
func (c *cursors) open(kind byte) *cursor {
	at := &cursor{}
	rows := c.tapes[kind].all
	at.summary = func() uint64 {
		summary, _ := binary.Uvarint(at.value)
		return summary
	}
	if c.source != nil {
		rows = func(yield func(key, value []byte) bool) {
			c.err = errors.Join(c.err, c.source([]byte{kind}, func(key, value []byte) error {
				if !yield(key[1:], value) {
					return errStop
				}
				return nil
			}))
		}
		at.summary = func() uint64 {
			summary, _ := summarize(kind, at.value) // the check has reported a malformed row
			return summary
		}
	}
	next, stop := iter.Pull2(rows)
	at.next, c.stops = next, append(c.stops, stop)
	at.advance()
	return at
}

// close ends all cursors. After an error, the check's problems mean nothing.
func (c *cursors) close() error {
	for _, stop := range c.stops {
		stop()
	}
	return c.err
}

// namingHint ends the message about rows that are wrong but not named.
func (c *cursors) namingHint() string {
	if c.source == nil {
		return "; save the backup to a file and run partctl registry verify to name them"
	}
	return ", besides any that are named"
}

func (at *cursor) advance() { at.key, at.value, at.valid = at.next() }

// seek advances to the first row from a key on, and reports whether it has that key.
func (at *cursor) seek(key []byte) bool {
	for at.valid && bytes.Compare(at.key, key) < 0 {
		at.advance()
	}
	return at.valid && bytes.Equal(at.key, key)
}

// A tape holds ascending keys with a number each. A key takes only the bytes in which it differs
// from the one before.
type tape struct {
	pages [][]byte // records: shared bytes, length of the rest, the rest, the number
	last  []byte
}

const tapePageSize = 256 << 10

func (t *tape) add(key []byte, n uint64) {
	if len(t.pages) == 0 || len(t.pages[len(t.pages)-1])+len(key)+3*binary.MaxVarintLen64 > tapePageSize {
		t.pages = append(t.pages, make([]byte, 0, tapePageSize))
	}
	shared := 0
	for shared < min(len(key), len(t.last)) && key[shared] == t.last[shared] {
		shared++
	}
	page := &t.pages[len(t.pages)-1]
	*page = binary.AppendUvarint(binary.AppendUvarint(*page, uint64(shared)), uint64(len(key)-shared))
	*page = binary.AppendUvarint(append(*page, key[shared:]...), n)
	t.last = append(t.last[:0], key...)
}

// all yields each key, and its number as a varint. A nil tape is empty.
func (t *tape) all(yield func(key, number []byte) bool) {
	if t == nil {
		return
	}
	var key []byte
	for _, page := range t.pages {
		for len(page) > 0 {
			shared, i := binary.Uvarint(page)
			rest, j := binary.Uvarint(page[i:])
			page = page[i+j:]
			key, page = append(key[:shared], page[:rest]...), page[rest:]
			_, size := binary.Uvarint(page)
			if !yield(key, page[:size]) {
				return
			}
			page = page[size:]
		}
	}
}
