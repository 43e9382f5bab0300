package metadatatest

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/memory"
)

// RowsRead runs task and returns how many rows (key-value pairs of the registry) all queries read in that time. It
// counts each point lookup in Pebble, each new iterator, and each key that an iterator passes, including deleted
// keys that have not been compacted yet. Reads made by commands are not counted.
func (r *Registry) RowsRead(task func()) int64 {
	var rows atomic.Int64
	memory.ReadThrough(r.Memory, countedDB{r.db, &rows})
	defer memory.ReadThrough(r.Memory, r.db)
	task()
	return rows.Load()
}

// Compact drops deleted keys, so that RowsRead does not depend on background compactions.
func (r *Registry) Compact(ctx context.Context) error {
	return r.db.Compact(ctx, []byte{0}, []byte{0xff}, true)
}

// countedDB counts the rows that are read from a database and from its snapshots.
type countedDB struct {
	*pebble.DB
	rows *atomic.Int64
}

// Observe returns a reader that counts what is read from a snapshot.
func (db countedDB) Observe(r pebble.Reader) pebble.Reader { return countedReader{r, db.rows} }

func (db countedDB) Get(key []byte) ([]byte, io.Closer, error) { return db.Observe(db.DB).Get(key) }

func (db countedDB) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	return db.Observe(db.DB).NewIter(o)
}

func (db countedDB) NewIterWithContext(ctx context.Context, o *pebble.IterOptions) (*pebble.Iterator, error) {
	return db.Observe(db.DB).NewIterWithContext(ctx, o)
}

type countedReader struct {
	pebble.Reader
	rows *atomic.Int64
}

func (r countedReader) Get(key []byte) ([]byte, io.Closer, error) {
	r.rows.Add(1)
	return r.Reader.Get(key)
}

func (r countedReader) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	return r.Reader.NewIter(r.counting(o))
}

func (r countedReader) NewIterWithContext(ctx context.Context, o *pebble.IterOptions) (*pebble.Iterator, error) {
	return r.Reader.NewIterWithContext(ctx, r.counting(o))
}

// counting returns a copy of o that counts each distinct key that the iterator passes. It uses the SkipPoint hook,
// which Pebble calls for every version of every key.
func (r countedReader) counting(o *pebble.IterOptions) *pebble.IterOptions {
	r.rows.Add(1)
	var counted pebble.IterOptions
	if o != nil {
		counted = *o
	}
	var last []byte
	skip := counted.SkipPoint
	counted.SkipPoint = func(key []byte) bool {
		if !bytes.Equal(key, last) {
			last = append(last[:0], key...)
			r.rows.Add(1)
		}
		return skip != nil && skip(key)
	}
	return &counted
}
