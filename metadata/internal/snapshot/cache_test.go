package snapshot

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestAnEmptiedCacheFillsAgain(t *testing.T) {
	s := newShelf(t, vfs.NewMem())
	db, key, value := s.state.DB(), []byte("row"), make([]byte, 100_000)
	if err := errors.Join(db.Set(key, value, pebble.NoSync), db.Flush()); err != nil {
		t.Fatal(err)
	}
	cached := func() bool { return db.Metrics().BlockCache.Size >= int64(len(value)) }
	for range 2 {
		_, row, err := db.Get(key)
		if err != nil || row.Close() != nil || !cached() {
			t.Fatalf("a row that was read is not in the cache: %v", err)
		}
		if s.state.EmptyCache(); cached() {
			t.Fatal("the row is still in the cache")
		}
	}
}
