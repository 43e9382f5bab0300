package txn

import (
	"bytes"

	"github.com/partstore/partstore/internal/cache"
)

const (
	hotBytes    = 2 << 20 // the limit of hotRows; enough for about 4,000 uploads that receive parts at the same time
	hotRowBytes = 112     // the estimated memory of an entry, without its key and value
)

// hotRows caches the values of rows that many commands read. The zero value is empty.
type hotRows struct {
	values cache.Map[string, []byte]
}

func isHot(key []byte) bool {
	switch key[0] {
	case RowBucket, RowUsage, RowQuota, RowUpload, RowCount, RowTally:
		return true
	}
	return false
}

func (h *hotRows) get(key []byte) ([]byte, bool) {
	if !isHot(key) {
		return nil, false
	}
	return cache.GetBytes(&h.values, key)
}

func (h *hotRows) set(key, value []byte) {
	if !isHot(key) {
		return
	}
	if old, ok := cache.GetBytes(&h.values, key); ok && len(old) == len(value) { // as for most changes of a counter
		copy(old, value)
		return
	}
	h.values.Put(string(key), bytes.Clone(value), hotRowBytes+len(key)+len(value), hotBytes)
}

func (h *hotRows) drop(key []byte) {
	if isHot(key) {
		h.values.Take(string(key))
	}
}
