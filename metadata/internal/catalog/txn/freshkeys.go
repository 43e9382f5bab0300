package txn

import (
	"fmt"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// freshKeys starts again when it reaches maxFreshKeys or maxFreshPrefixes, so it takes about 1 MiB at most.
const (
	freshWords       = 1 << 16
	maxFreshKeys     = 6 * freshWords // the full filter matches about 4% of the keys that were never written
	maxFreshPrefixes = 8192
)

// freshKeys proves that the row of a new ID does not exist, without a lookup in Pebble. IDs that were made at about
// the same time share a prefix. Once a prefix was seen to have no rows, every key that is written with it goes into
// a Bloom filter. A key that has this prefix and is not in the filter therefore has no row.
//
// Only the speed depends on how IDs are made. The zero value knows nothing.
type freshKeys struct {
	wasEmpty map[string]bool // by prefix
	filter   *[freshWords]uint64
	keys     int // how many keys are in filter
}

// freshPrefix returns the part of a key that it shares with other keys of its time, or nil if there is none.
func freshPrefix(key []byte) []byte {
	const (
		idEnd   = 1 + len(layout.UploadID{})
		upload  = 1 + 6 // the upload IDs of one second
		attempt = 1 + 8 // the attempt IDs of one node in about a minute
		garbage = 1 + 7 // the garbage entries of 256 ms
	)
	if len(key) < idEnd {
		return nil
	}
	switch key[0] {
	case RowDone, RowPart, RowUpload:
		return key[:upload]
	case RowAttempt:
		return key[:attempt]
	case RowGarbage:
		return key[:garbage]
	case RowRequest:
		switch string(key[idEnd:]) {
		case "u": // RefusalKey
			return key[:upload]
		case "a": // AttemptRefusalKey
			return key[:attempt]
		}
	}
	return nil
}

// watch checks whether the prefix of key has any rows, unless it has done so before.
func (f *freshKeys) watch(rows pebble.Reader, key []byte) error {
	prefix := freshPrefix(key)
	if _, checked := f.wasEmpty[string(prefix)]; checked || prefix == nil {
		return nil
	}
	empty, err := Empty(rows, prefix)
	if err != nil {
		return fmt.Errorf("rows %q: %w", prefix, err)
	}
	if f.filter == nil || len(f.wasEmpty) == maxFreshPrefixes {
		*f = freshKeys{wasEmpty: map[string]bool{}, filter: new([freshWords]uint64)}
	}
	f.wasEmpty[string(prefix)] = empty
	return nil
}

// add must be called for every key that is written.
func (f *freshKeys) add(key []byte) {
	if !f.covers(key) {
		return
	}
	word, bits := f.place(key)
	*word |= bits
	if f.keys++; f.keys == maxFreshKeys {
		*f = freshKeys{}
	}
}

// excludes reports whether key is certain to have no row.
func (f *freshKeys) excludes(key []byte) bool {
	if !f.covers(key) {
		return false
	}
	word, bits := f.place(key)
	return *word&bits != bits
}

func (f *freshKeys) covers(key []byte) bool {
	prefix := freshPrefix(key)
	return prefix != nil && f.wasEmpty[string(prefix)]
}

// place returns the two bits of the filter that stand for key.
func (f *freshKeys) place(key []byte) (word *uint64, bits uint64) {
	h := crc32.Checksum(key, codec.Castagnoli)
	return &f.filter[h%freshWords], 1<<(h>>20&63) | 1<<(h>>26)
}
