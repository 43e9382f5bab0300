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

	// FocusRows is the approximate number of keys that a Ledger may track individually in a second pass.
	FocusRows = 200_000
)

// ledgerSeed seeds the hashes. It is random in each process, so a client cannot choose object keys for which two
// errors would cancel each other in a checksum.
var ledgerSeed = maphash.MakeSeed()

// A Ledger checks in constant memory that the amounts added for each key sum to zero. The order of the additions
// does not matter. The registry's consistency check uses it to compare two sets of database rows: it adds an
// amount for each row of one set, and subtracts the amount for each row of the other set. An amount is an
// objects.Tally, which serves here only as four integers. A key is called wrong if its amounts do not sum to zero.
//
// The Ledger hashes each key to one of LedgerBuckets hash buckets, and keeps one checksum for each bucket. A first
// pass over the rows can therefore tell that a bucket contains a wrong key, but not which key. A second pass, with
// a new Ledger, can then focus on those buckets, which means that it keeps a separate sum for each of their keys;
// see FocusOn.
type Ledger struct {
	sums    [LedgerBuckets]uint64
	focus   [LedgerBuckets]bool
	Entries map[string]objects.Tally // the nonzero sums of keys in focused buckets; nil in a first pass
}

func NewLedger() *Ledger { return &Ledger{} }

func bucketOfHash(h uint64) int { return int(h >> (64 - ledgerBits)) }

func (*Ledger) bucketOf(key []byte) int { return bucketOfHash(maphash.Bytes(ledgerSeed, key)) }

func (l *Ledger) focusesOn(key []byte) bool { return l.Entries != nil && l.focus[l.bucketOf(key)] }

func (l *Ledger) Add(key []byte, amount objects.Tally) {
	h := maphash.Bytes(ledgerSeed, key)
	bucket := bucketOfHash(h)
	if !l.focus[bucket] {
		// Each of the four integers is multiplied by its own hash of the key. The hash is made odd, so that the
		// product of a nonzero integer is nonzero modulo 2^64.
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

// Unnamed returns the number of buckets that contain a wrong key but are not focused on. The wrong keys in those
// buckets cannot be identified.
func (l *Ledger) Unnamed() (n int) {
	for _, sum := range l.sums {
		if sum != 0 {
			n++
		}
	}
	return n
}

// named yields each wrong key in the focused buckets, in key order, with the sum of its amounts.
func (l *Ledger) named() iter.Seq2[string, objects.Tally] {
	return func(yield func(string, objects.Tally) bool) {
		for _, key := range slices.Sorted(maps.Keys(l.Entries)) {
			if !yield(key, l.Entries[key]) {
				return
			}
		}
	}
}

// FocusOn prepares the empty Ledger l for a second pass. `first` is the Ledger of the first pass, and `rows` is
// the number of rows that the first pass read. FocusOn makes l focus on buckets in which the first pass detected a
// wrong key. It selects as many of those buckets as FocusRows allows, and at least one.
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
