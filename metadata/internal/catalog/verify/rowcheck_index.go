package verify

import (
	"fmt"
	"hash/maphash"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// indexCheck is the state with which a rowCheck compares the registry's secondary index with the primary rows
// (objects, versions, parts and garbage entries) that it is derived from. The index can be rebuilt, so even a
// malformed index row is only reported as a problem and does not abort the check.
//
// The index has four kinds of rows. Messages call them by the first byte of their keys:
//
//   - j: an object version or garbage entry that references an upload
//   - y: a part that needs healing or re-encoding
//   - Y: a counter of parts or garbage entries
//   - X: the progress of building the index
type indexCheck struct {
	state objects.IndexState // the value of row X, which sorts before all primary rows
	sums  *Ledger            // for each index key, the expected row minus the stored row
	key   []byte             // reusable buffer
}

func (k *rowCheck) indexProblem(format string, args ...any) {
	if len(k.IndexProblems) < maxProblems {
		k.IndexProblems = append(k.IndexProblems, fmt.Sprintf(format, args...))
	}
}

// amountOf returns the amount that a row j or y adds to the Ledger: a count of one and a hash of its value. sign
// is 1 for an expected row and -1 for a stored row.
func amountOf(value []byte, sign int64) objects.Tally {
	if len(value) == 0 {
		return objects.Tally{Count: sign}
	}
	return objects.Tally{Count: sign, Bytes: sign * int64(maphash.Bytes(ledgerSeed, value))}
}

// expectDerived adds to the Ledger the index rows that a primary row should have produced.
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
	case k.groups[id].Scheme == layout.Scheme{}: // the group uses the cluster's initial scheme
		return layout.Purpose{Scheme: k.meta.Scheme}
	}
	return k.groups[id].Purpose
}

// indexRow checks the row X.
func (k *rowCheck) indexRow(key, value []byte) error {
	var s objects.IndexState
	if err := codec.Decode(value, s.Code); err != nil || len(key) != 0 {
		k.indexProblem("index row X is malformed")
	} else {
		k.index.state = s
	}
	return nil
}

// derivedRow checks a row j or y.
func (k *rowCheck) derivedRow(kind byte, key, value []byte) error {
	k.index.key = append(append(k.index.key[:0], kind), key...)
	k.index.sums.Add(k.index.key, amountOf(value, -1))
	return nil
}

// tallyRow checks a row Y.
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

// describeIndexRow formats the key of a row j, y or Y for a message.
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
