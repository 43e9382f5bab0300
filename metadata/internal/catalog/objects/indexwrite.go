package objects

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The index consists of rows (key-value pairs in Pebble) that Derive computes from the primary rows: garbage
// entries, objects, noncurrent versions and parts. This file updates the index whenever a primary row changes.
// Primary rows that existed before the index are added to it in steps, in key order, by the command
// maintenance.BuildIndex.
//
// These constants limit one such step. Every node must use the same values, because they affect the rows that a
// command writes.
const (
	IndexStepRows  = 1000
	IndexStepBytes = 1 << 20 // the total size of the primary rows that a step reads
)

// MaxCursorSize limits the length of IndexState.Cursor, and is greater than the length of any primary row's key.
// Noncurrent versions have the longest row keys, because escaping can double the length of the object key.
const MaxCursorSize = 3 * txn.MaxKeySize

// IndexState says how far the index is built. It is stored in txn.RowIndex. Without that row, the index covers
// nothing.
type IndexState struct {
	Complete bool
	Cursor   []byte // the key of the last primary row that is indexed; empty if Complete
	Rows     uint64 // how many primary rows have been read so far to build the index
}

func (s *IndexState) Code(c *codec.Coder) {
	c.Bool(&s.Complete)
	c.Bytes(&s.Cursor, MaxCursorSize)
	c.Uint(&s.Rows)
}

// Covers reports whether key is a primary row's key in the range that is already indexed.
func (s *IndexState) Covers(key []byte) bool {
	return txn.Indexed(key) && (s.Complete || bytes.Compare(key, s.Cursor) <= 0)
}

func IndexKey() []byte { return []byte{txn.RowIndex} }

func ReadIndexState(rows pebble.Reader) (s IndexState, err error) {
	_, err = txn.GetRow(rows, IndexKey(), s.Code)
	return s, err
}

// IndexComplete reports whether a query may use the index. Pass the same snapshot that the query reads, because
// the index can be cleared at any time in order to rebuild it.
func IndexComplete(rows pebble.Reader) (bool, error) {
	s, err := ReadIndexState(rows)
	return s.Complete, err
}

// BeforeSet updates the index for a primary row that is about to be written.
func (m *Machine) BeforeSet(key, value []byte) error {
	if !m.IndexState.Covers(key) {
		return nil
	}
	before, err := m.deriveStored(key)
	if err != nil {
		return err
	}
	after, err := Derive(key, value, m.PurposeOf)
	if err != nil {
		return err
	}
	return m.ChangeIndex(before, after)
}

// BeforeDelete removes a primary row from the index.
func (m *Machine) BeforeDelete(key []byte) error {
	if !m.IndexState.Covers(key) {
		return nil
	}
	before, err := m.deriveStored(key)
	if err != nil {
		return err
	}
	return m.ChangeIndex(before, Derived{})
}

// deriveStored returns what the stored row with this key contributes to the index. The result is empty if the row
// does not exist.
func (m *Machine) deriveStored(key []byte) (Derived, error) {
	if m.KnownAbsent(key) {
		return Derived{}, nil
	}
	value, found, err := m.Value(key)
	if !found {
		return Derived{}, err
	}
	return Derive(key, value, m.PurposeOf)
}

func (m *Machine) PurposeOf(id layout.GroupID) layout.Purpose {
	if int64(id) >= int64(len(m.Groups)) {
		return layout.Purpose{}
	}
	return m.Groups[id].Purpose
}

// ChangeIndex replaces the contribution of one primary row to the index. Changes of counters are collected in
// m.Tallies, and flushTallies writes them.
func (m *Machine) ChangeIndex(before, after Derived) (err error) {
	for _, old := range before.Rows {
		if !slices.ContainsFunc(after.Rows, func(r derivedRow) bool { return bytes.Equal(r.Key, old.Key) }) {
			err = errors.Join(err, m.Batch.Delete(old.Key, nil))
		}
	}
	for _, r := range after.Rows {
		err = errors.Join(err, m.Batch.Set(r.Key, r.Value, nil))
	}
	if before.Counter != nil {
		m.Tallies.at(before.Counter).Subtract(before.Tally)
	}
	if after.Counter != nil {
		m.Tallies.at(after.Counter).Add(after.Tally)
	}
	return err
}

// flushTallies writes each counter of the index that the commands in the open Pebble batch have changed. Different
// nodes commit their batches at different log entries. The nodes still end up with the same rows, because no
// command reads the counters, and a sum does not depend on how its terms are grouped.
func (m *Machine) flushTallies() error {
	defer clear(m.Tallies)
	for name, change := range m.Tallies {
		if *change == (Tally{}) {
			continue
		}
		key := []byte(name)
		var t Tally
		_, err := m.Get(key, t.Code)
		if err != nil {
			return err
		}
		if t.Add(*change); t == (Tally{}) {
			err = m.Delete(key)
		} else {
			err = m.Put(key, t.Code)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DropIndex deletes the index from a database. It must be called before a registry starts to use the database. The
// leader later builds the index again.
func DropIndex(db *pebble.DB) (err error) {
	for _, kind := range []byte{txn.RowIndex, txn.RowTally, txn.RowReference, txn.RowPending} {
		err = errors.Join(err, db.DeleteRange([]byte{kind}, []byte{kind + 1}, pebble.NoSync))
	}
	return err
}
