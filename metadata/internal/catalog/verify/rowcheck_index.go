package verify

import (
	"fmt"
	"hash/maphash"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value.

// indexCheck is the state with which a rowCheck verifies the registry's secondary index. The index is derived from
// the primary rows, which are those of objects, versions, parts and entries in the garbage queue. The index can be
// rebuilt, so even a malformed index row is only reported as a problem and does not abort the check.
//
// The index has four kinds of rows. Messages and comments call them by the first byte of their keys:
//
//   - j: points from an upload back to an object version or garbage entry that references the upload
//   - y: marks a part that needs healing or re-encoding
//   - Y: counts parts or garbage entries
//   - X: records how far the index has been built
//
// The check compares the index with the primary rows by using a Ledger, which sums amounts by key and finds the
// keys whose sum is not zero. For each primary row, the check adds an amount under the key of each index row that
// should exist. For each index row that does exist, it subtracts an amount under that row's key. A nonzero sum
// therefore means that the index row with that key is missing, superfluous or wrong.
type indexCheck struct {
	state objects.IndexState // the value of row X, which is read before all primary rows
	sums  *Ledger            // the Ledger that is described above
	key   []byte             // reusable buffer
}

func (k *rowCheck) indexProblem(format string, args ...any) {
	if len(k.IndexProblems) < maxProblems {
		k.IndexProblems = append(k.IndexProblems, fmt.Sprintf(format, args...))
	}
}

// amountOf returns the amount that represents an index row of kind j or y in the Ledger: a count of one, and a
// hash of the row's value. Both are multiplied by sign, which is 1 for a row that should exist and -1 for a row
// that does exist.
func amountOf(value []byte, sign int64) objects.Tally {
	if len(value) == 0 {
		return objects.Tally{Count: sign}
	}
	return objects.Tally{Count: sign, Bytes: sign * int64(maphash.Bytes(ledgerSeed, value))}
}

// expectDerived adds to the Ledger the index rows that should exist for the given row. It adds nothing if the row
// is not a primary row, or if the index is still being built and does not cover the row yet.
func (k *rowCheck) expectDerived(key, value []byte) error {
	if !k.index.state.Covers(key) {
		return nil
	}
	d, err := objects.Derive(key, value, k.purposeOf)
	for _, row := range d.Rows {
		k.index.sums.Add(row.Key, amountOf(row.Value, 1))
	}
	if d.Counter != nil {
		k.index.sums.Add(d.Counter, d.Tally)
	}
	return err
}

func (k *rowCheck) purposeOf(id layout.GroupID) layout.Purpose {
	switch {
	case int64(id) >= int64(len(k.groups)):
		return layout.Purpose{}
	case k.groups[id].Scheme == layout.Scheme{}: // a group without its own scheme uses the scheme with which the cluster was bootstrapped
		return layout.Purpose{Scheme: k.meta.Scheme}
	}
	return k.groups[id].Purpose
}

// indexRow decodes the row X into k.index.state.
func (k *rowCheck) indexRow(key, value []byte) error {
	var s objects.IndexState
	if err := codec.Decode(value, s.Code); err != nil || len(key) != 0 {
		k.indexProblem("index row X is malformed")
	} else {
		k.index.state = s
	}
	return nil
}

// derivedRow subtracts a stored index row of kind j or y from the Ledger. finishIndex reports any mismatch.
func (k *rowCheck) derivedRow(kind byte, key, value []byte) error {
	k.index.key = append(append(k.index.key[:0], kind), key...)
	k.index.sums.Add(k.index.key, amountOf(value, -1))
	return nil
}

// tallyRow decodes a stored index row of kind Y, and subtracts its counters from the Ledger.
func (k *rowCheck) tallyRow(key, value []byte) error {
	var stored, amount objects.Tally
	whole := txn.RowKey(txn.RowTally, key)
	if err := codec.Decode(value, stored.Code); err != nil || stored == (objects.Tally{}) {
		k.indexProblem("index row %s is malformed", describeIndexRow(whole))
		return nil //nolint:nilerr // a malformed index row must not abort the check
	}
	amount.Subtract(stored)
	k.index.sums.Add(whole, amount)
	return nil
}

func (k *rowCheck) finishIndex() {
	for key, diff := range k.index.sums.named() {
		switch row := describeIndexRow([]byte(key)); {
		case key[0] == txn.RowTally:
			k.indexProblem("index row %s is off by %+d rows, %+d bytes, %+d chunk bytes and %+d bytes of overhead",
				row, -diff.Count, -diff.Bytes, -diff.ChunkBytes, -diff.Overhead)
		case diff.Count > 0:
			k.indexProblem("index row %s is missing", row)
		case diff.Count < 0:
			k.indexProblem("index row %s should not exist", row)
		default:
			k.indexProblem("index row %s has the wrong value", row)
		}
	}
	if n := k.index.sums.Unnamed(); n > 0 {
		k.indexProblem("at least %d index rows are wrong%s", n, k.cursors.namingHint())
	}
}

// describeIndexRow formats the key of an index row of kind j, y or Y for a message.
func describeIndexRow(key []byte) string {
	switch key[0] {
	case txn.RowReference:
		if id, row, ok := objects.SplitReferenceKey(key); ok {
			return fmt.Sprintf("j (upload %s, referenced by row %q)", id, row)
		}
	case txn.RowPending:
		if group, slot, id, number, ok := objects.SplitPendingKey(key); ok {
			return fmt.Sprintf("y (group %d, slot %d, part %d of upload %s)", group, slot, number, id)
		}
	case txn.RowTally:
		if len(key) == 1 {
			return "Y (garbage queue)"
		}
		if s, err := objects.DecodeShape(key); err == nil {
			return fmt.Sprintf("Y (group %d, scheme %s, slots %v, durable %b, small %t)", s.Group, s.Scheme, s.Slots, s.Durable, s.Small)
		}
	}
	return fmt.Sprintf("%q", key)
}
