package objects

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Limits of one step. They are part of the state machine: every node must use the same values.
const (
	IndexStepRows  = 1000
	IndexStepBytes = 1 << 20 // of primary rows
)

// MaxCursorSize is more than the longest key of a primary row, a version's with an escaped key.
const MaxCursorSize = 3 * txn.MaxKeySize

// IndexState is the value of the RowIndex. Without that row, the index covers nothing.
type IndexState struct {
	Complete bool
	Cursor   []byte // the last key that is covered; empty if Complete
	Rows     uint64 // primary rows that the steps have read
}

func (s *IndexState) Code(c *codec.Coder) {
	c.Bool(&s.Complete)
	c.Bytes(&s.Cursor, MaxCursorSize)
	c.Uint(&s.Rows)
}

// Covers reports whether the index includes the row with a key, if there is one.
func (s *IndexState) Covers(key []byte) bool {
	return txn.Indexed(key) && (s.Complete || bytes.Compare(key, s.Cursor) <= 0)
}

func IndexKey() []byte { return []byte{txn.RowIndex} }

func ReadIndexState(rows pebble.Reader) (s IndexState, err error) {
	_, err = txn.GetRow(rows, IndexKey(), s.Code)
	return s, err
}

// IndexComplete reports whether a query may use the index. Ask the snapshot that the query reads,
// because Reindex can clear the index at any time.
func IndexComplete(rows pebble.Reader) (bool, error) {
	s, err := ReadIndexState(rows)
	return s.Complete, err
}

// BeforeSet updates the index for a primary row that gets a value.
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

// deriveStored returns what a row contributes to the index now: nothing if it does not exist.
func (m *Machine) deriveStored(key []byte) (Derived, error) {
	if m.KnownAbsent(key) {
		return Derived{}, nil
	}
	value, closer, err := m.Batch.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return Derived{}, nil
	}
	if err != nil {
		return Derived{}, fmt.Errorf("row %q: %w", key, err)
	}
	defer closer.Close()
	return Derive(key, value, m.PurposeOf)
}

// SchemeOf is released API.
func (m *Machine) SchemeOf(id layout.GroupID) layout.Scheme { return m.PurposeOf(id).Scheme }

func (m *Machine) PurposeOf(id layout.GroupID) layout.Purpose {
	if int64(id) >= int64(len(m.Groups)) {
		return layout.Purpose{}
	}
	return m.Groups[id].Purpose
}

// ChangeIndex replaces the contribution of one primary row. Counters change in flushTallies.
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

// flushTallies writes each counter that the open batch has changed. No command reads counters, and
// sums do not depend on order, so the rows are the same wherever batches end.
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

// DropIndex deletes the index from rows that no registry uses yet. The leader builds it again.
func DropIndex(db *pebble.DB) (err error) {
	for _, kind := range []byte{txn.RowIndex, txn.RowTally, txn.RowReference, txn.RowPending} {
		err = errors.Join(err, db.DeleteRange([]byte{kind}, []byte{kind + 1}, pebble.NoSync))
	}
	return err
}
