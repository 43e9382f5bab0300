package catalog

import (
	"hash/maphash"
	"iter"
	"maps"
	"slices"
)

const (
	ledgerBits    = 12
	ledgerBuckets = 1 << ledgerBits

	// focusRows is about how many rows a second pass may keep in memory for each ledger.
	focusRows = 200_000
)

// ledgerSeed differs in each process, so nobody can choose keys whose errors cancel out.
var ledgerSeed = maphash.MakeSeed()

// A ledger checks in constant memory that the amounts added for each key come to zero, in whatever
// order they are added. It keeps only hash sums, so it can tell that a bucket of keys is wrong, but
// not which key. A second pass can then focus on such buckets, and keep their keys.
type ledger struct {
	sums    [ledgerBuckets]uint64
	focus   [ledgerBuckets]bool
	entries map[string]tally // the keys in focus whose amounts are not zero; nil in a first pass
}

func newLedger() *ledger { return &ledger{} }

func bucketOfHash(h uint64) int { return int(h >> (64 - ledgerBits)) }

func (*ledger) bucketOf(key []byte) int { return bucketOfHash(maphash.Bytes(ledgerSeed, key)) }

func (l *ledger) focusesOn(key []byte) bool { return l.entries != nil && l.focus[l.bucketOf(key)] }

func (l *ledger) add(key []byte, amount tally) {
	h := maphash.Bytes(ledgerSeed, key)
	bucket := bucketOfHash(h)
	if !l.focus[bucket] {
		// An odd factor never turns an amount into zero.
		for i, n := range [...]int64{amount.Count, amount.Bytes, amount.ChunkBytes, amount.Overhead} {
			if n != 0 {
				l.sums[bucket] += uint64(n) * (maphash.Comparable(ledgerSeed, h+uint64(i)) | 1)
			}
		}
		return
	}
	if amount.add(l.entries[string(key)]); amount == (tally{}) {
		delete(l.entries, string(key))
	} else {
		l.entries[string(key)] = amount
	}
}

// unnamed counts the buckets out of focus in which some key is wrong.
func (l *ledger) unnamed() (n int) {
	for _, sum := range l.sums {
		if sum != 0 {
			n++
		}
	}
	return n
}

// named returns the keys in focus that are wrong, in order, with what their amounts come to.
func (l *ledger) named() iter.Seq2[string, tally] {
	return func(yield func(string, tally) bool) {
		for _, key := range slices.Sorted(maps.Keys(l.entries)) {
			if !yield(key, l.entries[key]) {
				return
			}
		}
	}
}

// focusOn makes an empty ledger keep the keys of buckets that were wrong in a first pass over so
// many rows: as many as focusRows allows, and at least one.
func (l *ledger) focusOn(first *ledger, rows int) {
	l.entries = map[string]tally{}
	left := max(1, focusRows/(rows/ledgerBuckets+1))
	for bucket, sum := range first.sums {
		if sum != 0 && left > 0 {
			l.focus[bucket] = true
			left--
		}
	}
}
