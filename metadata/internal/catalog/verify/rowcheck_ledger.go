package verify

import (
	"hash/maphash"
	"iter"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
)

const (
	ledgerBits    = 12
	LedgerBuckets = 1 << ledgerBits

	// FocusRows is about how many rows a second pass may keep in memory for each ledger.
	FocusRows = 200_000
)

// ledgerSeed differs in each process, so nobody can choose keys whose errors cancel out.
var ledgerSeed = maphash.MakeSeed()

// A Ledger checks in constant memory that the amounts added for each key come to zero, in whatever
// order they are added. It keeps only hash sums, so it can tell that a bucket of keys is wrong, but
// not which key. A second pass can then focus on such buckets, and keep their keys.
type Ledger struct {
	sums    [LedgerBuckets]uint64
	focus   [LedgerBuckets]bool
	Entries map[string]objects.Tally // the keys in focus whose amounts are not zero; nil in a first pass
}

func NewLedger() *Ledger { return &Ledger{} }

func bucketOfHash(h uint64) int { return int(h >> (64 - ledgerBits)) }

func (*Ledger) bucketOf(key []byte) int { return bucketOfHash(maphash.Bytes(ledgerSeed, key)) }

func (l *Ledger) focusesOn(key []byte) bool { return l.Entries != nil && l.focus[l.bucketOf(key)] }

func (l *Ledger) Add(key []byte, amount objects.Tally) {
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
	if amount.Add(l.Entries[string(key)]); amount == (objects.Tally{}) {
		delete(l.Entries, string(key))
	} else {
		l.Entries[string(key)] = amount
	}
}

// Unnamed counts the buckets out of focus in which some key is wrong.
func (l *Ledger) Unnamed() (n int) {
	for _, sum := range l.sums {
		if sum != 0 {
			n++
		}
	}
	return n
}

// named returns the keys in focus that are wrong, in order, with what their amounts come to.
func (l *Ledger) named() iter.Seq2[string, objects.Tally] {
	return func(yield func(string, objects.Tally) bool) {
		for _, key := range slices.Sorted(maps.Keys(l.Entries)) {
			if !yield(key, l.Entries[key]) {
				return
			}
		}
	}
}

// FocusOn makes an empty ledger keep the keys of buckets that were wrong in a first pass over so
// many rows: as many as FocusRows allows, and at least one.
func (l *Ledger) FocusOn(first *Ledger, rows int) {
	l.Entries = map[string]objects.Tally{}
	left := max(1, FocusRows/(rows/LedgerBuckets+1))
	for bucket, sum := range first.sums {
		if sum != 0 && left > 0 {
			l.focus[bucket] = true
			left--
		}
	}
}
