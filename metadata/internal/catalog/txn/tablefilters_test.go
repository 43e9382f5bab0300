package txn

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/snapshot"
)

func TestTableFiltersAreUsedOnlyIfTheyStayCached(t *testing.T) {
	const objects, lookups = 50_000, 5000
	for _, tc := range []struct{ cache, least, most int64 }{
		{cache: 64 << 20, least: lookups * 9 / 10, most: lookups},
		{cache: 1, least: 1, most: lookups / 4},
	} {
		opts := snapshot.Options(vfs.NewMem())
		opts.CacheSize = tc.cache
		db, err := pebble.Open("", opts)
		must(t, err)
		m := beginOn(t, db)
		for n := range objects {
			must(t, m.Set(append(keyAt(RowObject, 0, n), 0), nil))
		}
		must(t, errors.Join(m.CommitBatch(1, 1), db.Compact(t.Context(), []byte{0}, []byte{0xff}, false)))
		m.Begin()
		for n := range lookups {
			if found, err := m.Has(keyAt(RowObject, 0, n)); found || err != nil {
				t.Fatalf("the prefix of key %d: found %t, %v", n, found, err)
			}
		}
		if used := db.Metrics().Filter.Hits; used < tc.least || used > tc.most {
			t.Errorf("cache of %d bytes: filters answered %d lookups, want %d to %d", tc.cache, used, tc.least, tc.most)
		}
		must(t, db.Close())
	}
}
