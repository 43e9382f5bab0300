package txn

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

type noIndex struct{}

func (noIndex) BeforeSet(_, _ []byte) error { return nil }
func (noIndex) BeforeDelete([]byte) error   { return nil }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func emptyDB(t *testing.T) *pebble.DB {
	t.Helper()
	db, err := pebble.Open("", snapshot.Options(vfs.NewMem()))
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	return db
}

func beginOn(t *testing.T, db *pebble.DB) *Machine {
	t.Helper()
	m, err := OpenMachine(db)
	must(t, err)
	m.Index = noIndex{}
	m.Begin()
	return m
}

// idAt returns the n-th ID of a second.
func idAt(second, n int) (id [16]byte) {
	binary.BigEndian.PutUint32(id[2:], uint32(second))
	binary.BigEndian.PutUint32(id[12:], uint32(n))
	return id
}

func keyAt(kind byte, second, n int) []byte {
	id := idAt(second, n)
	return RowKey(kind, id[:])
}

func randomKey(r *rand.Rand, second int) []byte {
	n := r.IntN(2)
	keys := [][]byte{RefusalKey(idAt(second, n)), AttemptRefusalKey(layout.AttemptID(idAt(second, n)))}
	for _, kind := range []byte{RowAttempt, RowBucket, RowCount, RowDone, RowGarbage, RowObject, RowPart, RowRequest, RowUpload} {
		keys = append(keys, keyAt(kind, second, n))
	}
	return keys[r.IntN(len(keys))]
}

func TestLookupsAgreeWithAMap(t *testing.T) {
	r := testrand.New(t)
	m := beginOn(t, emptyDB(t))
	rows, committed := map[string][]byte{}, map[string][]byte{}
	for step := range 50_000 {
		key := randomKey(r, step/500+r.IntN(2))
		switch n := r.IntN(200); {
		case n < 30:
			value := bytes.Repeat([]byte{byte(step)}, r.IntN(3))
			rows[string(key)] = bytes.Clone(value)
			must(t, m.Set(key, value))
			clear(value) // callers reuse their buffers
		case n < 60:
			delete(rows, string(key))
			must(t, m.Delete(key))
		case n == 60 && !Indexed(key):
			maps.DeleteFunc(rows, func(k string, _ []byte) bool { return k[0] == key[0] })
			must(t, m.DeleteKind(key[0]))
		case n == 61:
			rows = maps.Clone(committed)
			must(t, m.Batch.Close())
			m.Begin()
		case n < 66:
			committed = maps.Clone(rows)
			must(t, m.CommitBatch(uint64(step), 1))
			m.Begin()
			if r.IntN(20) == 0 {
				must(t, errors.Join(m.Batch.Close(), m.DB.Flush()))
				m = beginOn(t, m.DB)
			}
		default:
			want, exists := rows[string(key)]
			if got, found, err := m.Value(key); err != nil || found != exists || !bytes.Equal(got, want) {
				t.Fatalf("step %d: row %q = %q, %t, %v; want %q, %t", step, key, got, found, err, want, exists)
			}
		}
	}
}

func TestFrequentLookupsDoNotUsePebble(t *testing.T) {
	m := beginOn(t, emptyDB(t))
	keysOf := func(n int) [][]byte {
		return [][]byte{
			keyAt(RowAttempt, 1, n), keyAt(RowDone, 1, n), keyAt(RowPart, 1, n), keyAt(RowUpload, 1, n),
			RefusalKey(idAt(1, n)), AttemptRefusalKey(idAt(2, n)),
		}
	}
	for _, key := range keysOf(1) {
		_, err := m.Has(key)
		must(t, errors.Join(err, m.Set(key, nil)))
	}
	must(t, errors.Join(m.Set(BucketKey("b"), nil), m.CommitBatch(1, 1)))
	m.Begin()
	m.Batch = m.DB.NewBatch() // has no index, so every read fails
	for _, key := range append(keysOf(2), BucketKey("b")) {
		if found, err := m.Has(key); err != nil || found != (key[0] == RowBucket) {
			t.Errorf("Has(%q) = %t, %v", key, found, err)
		}
	}
}

func TestLookupsStayRightBeyondTheLimits(t *testing.T) {
	m := beginOn(t, emptyDB(t))
	const uploads = 2*maxFreshPrefixes + 10
	for second := range uploads {
		key := keyAt(RowUpload, second, 0)
		_, err := m.Has(key)
		must(t, errors.Join(err, m.Set(key, bytes.Repeat(key, 10))))
	}
	if size, prefixes := m.hot.values.Size(), len(m.fresh.wasEmpty); size > hotBytes || prefixes > maxFreshPrefixes {
		t.Errorf("%d bytes of rows and %d prefixes are in memory", size, prefixes)
	}
	for second := range uploads {
		key := keyAt(RowUpload, second, 0)
		if got, _, err := m.Value(key); err != nil || !bytes.Equal(got, bytes.Repeat(key, 10)) {
			t.Fatalf("row %q = %q, %v", key, got, err)
		}
	}
	for n := range maxFreshKeys {
		key := keyAt(RowUpload, uploads-1, n)
		m.fresh.add(key)
		if m.fresh.excludes(key) || m.fresh.keys >= maxFreshKeys {
			t.Fatalf("key %d: excluded %t, with %d keys in the filter", n, m.fresh.excludes(key), m.fresh.keys)
		}
	}
}
