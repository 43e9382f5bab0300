package verify

import (
	"fmt"
	"hash/maphash"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// indexCheck compares the index with the primary rows that it covers. Nothing in the index is an
// error, not even a malformed row, because it can be built again.
type indexCheck struct {
	state objects.IndexState // row X comes before all rows that it is about
	sums  *Ledger            // by key: the rows that are derived, less those that are stored
	key   []byte             // reused
}

func (k *rowCheck) indexProblem(format string, args ...any) {
	if len(k.IndexProblems) < maxProblems {
		k.IndexProblems = append(k.IndexProblems, fmt.Sprintf(format, args...))
	}
}

// amountOf is what a row j or y adds to the ledger.
func amountOf(value []byte, sign int64) objects.Tally {
	if len(value) == 0 {
		return objects.Tally{Count: sign}
	}
	return objects.Tally{Count: sign, Bytes: sign * int64(maphash.Bytes(ledgerSeed, value))}
}

// expectDerived adds what a row should have contributed to the index.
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
	case k.groups[id].Scheme == layout.Scheme{}: // it has no row P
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
		return nil //nolint:nilerr // see indexCheck
	}
	amount.Subtract(stored)
	k.index.sums.Add(whole, amount)
	return nil
}

func (k *rowCheck) finishIndex() {
	for key, lacks := range k.index.sums.named() {
		switch row := describeIndexRow([]byte(key)); {
		case key[0] == txn.RowTally:
			k.indexProblem("index row %s is off by %+d rows, %+d bytes, %+d chunk bytes and %+d bytes of overhead",
				row, -lacks.Count, -lacks.Bytes, -lacks.ChunkBytes, -lacks.Overhead)
		case lacks.Count > 0:
			k.indexProblem("index row %s is missing", row)
		case lacks.Count < 0:
			k.indexProblem("index row %s should not exist", row)
		default:
			k.indexProblem("index row %s has the wrong value", row)
		}
	}
	if n := k.index.sums.Unnamed(); n > 0 {
		k.indexProblem("at least %d index rows are wrong%s", n, k.cursors.namingHint())
	}
}

// describeIndexRow names a row j, y or Y in a message.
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
