package txn

import (
	"bytes"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// The costs of tableFilters are in bytes read from disk.
const (
	filterAllowance = 1 << 10  // the average cost that a lookup may have; less than the data block that a filter saves
	filterBurst     = 32 << 20 // enough to load the filters of 25 million objects at once
	filterHitCost   = 8 << 10  // charged for a row that exists, which Get would have found with less work
)

// tableFilters looks up object keys with the Bloom filters of all of Pebble's levels. Pebble's Get ignores the
// filters of the lowest level, so it reads a data block for every new key. A filter is much larger than a data block,
// however, and helps only if it stays in the block cache and most keys are new. A token bucket limits the waste in
// all other cases.
type tableFilters struct {
	debt int64 // the costs that the allowance has not paid for yet
}

// admit reports whether this lookup should use seek.
func (f *tableFilters) admit(key []byte) bool {
	if key[0] != RowObject {
		return false
	}
	f.debt = max(0, f.debt-filterAllowance)
	return f.debt < filterBurst
}

// seek returns a copy of a row's value.
func (f *tableFilters) seek(rows pebble.Reader, key []byte) (value []byte, found bool, err error) {
	it, err := rows.NewIter(&pebble.IterOptions{UseL6Filters: true})
	if err != nil {
		return nil, false, fmt.Errorf("row %q: %w", key, err)
	}
	found = it.SeekPrefixGE(key) // with Pebble's default comparer, the prefix is the whole key
	if found {
		value = bytes.Clone(it.Value())
		f.debt += filterHitCost
	}
	read := it.Stats().InternalStats
	f.debt += int64(read.BlockBytes - read.BlockBytesInCache)
	if err := it.Close(); err != nil {
		return nil, false, fmt.Errorf("row %q: %w", key, err)
	}
	return value, found, nil
}
