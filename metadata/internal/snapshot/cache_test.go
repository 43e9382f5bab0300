package snapshot

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestAnEmptiedCacheFillsAgain(t *testing.T) {
	s := newTestNode(t, vfs.NewMem())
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

func TestAScanDoesNotFillAHeldCache(t *testing.T) {
	s := newTestNode(t, vfs.NewMem())
	db, value := s.state.DB(), make([]byte, 32<<10)
	for i := range 2 * scanCacheBytes / len(value) {
		if err := db.Set(fmt.Appendf(nil, "row%06d", i), value, pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(db.Flush(), db.Compact(t.Context(), []byte("r"), []byte("s"), false)); err != nil {
		t.Fatal(err)
	}
	scan := func() (cached int64) {
		it, err := db.NewIter(nil)
		if err != nil {
			t.Fatal(err)
		}
		defer it.Close()
		for ok := it.First(); ok; {
			ok = it.Next()
		}
		return db.Metrics().BlockCache.Size
	}
	first, second := s.state.HoldCache(), s.state.HoldCache()
	if cached := scan(); cached == 0 || cached > scanCacheBytes {
		t.Errorf("%d bytes are cached during the hold", cached)
	}
	first()
	second()
	if cached := scan(); cached <= scanCacheBytes {
		t.Errorf("only %d bytes are cached after the hold", cached)
	}
}
