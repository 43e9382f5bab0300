package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Only this file writes primary rows to the machine's batch, so that none changes without its index
// rows. internal/lint enforces that.

// indexer maintains the index. It is told of each primary row that is about to change.
type indexer interface {
	beforeSet(key, value []byte) error
	beforeDelete(key []byte) error
}

func (m *Machine) put(key []byte, code func(*codec.Coder)) error {
	c := &m.encoder
	*c = codec.Coder{Buf: c.Buf[:0]}
	if code(c); c.Err != nil {
		return fmt.Errorf("row %q: %w", key, c.Err)
	}
	return m.set(key, c.Buf)
}

// set is put for a value that is already encoded.
func (m *Machine) set(key, value []byte) error {
	if indexed(key) {
		if err := m.index.beforeSet(key, value); err != nil {
			return err
		}
	}
	if bytes.Equal(key, m.absent) {
		m.absent = m.absent[:0]
	}
	m.touch(key)
	return m.batch.Set(key, value, nil)
}

func (m *Machine) delete(key []byte) error {
	if indexed(key) {
		if err := m.index.beforeDelete(key); err != nil {
			return err
		}
	}
	m.touch(key)
	return m.batch.Delete(key, nil)
}

// deleteKind deletes all rows of a kind, which must not be a primary one.
func (m *Machine) deleteKind(kind byte) error { return m.deleteSpan([]byte{kind}, []byte{kind + 1}) }

// deleteSpan deletes a range of rows of one such kind with a single tombstone.
func (m *Machine) deleteSpan(from, to []byte) error {
	if indexed(from) {
		return fmt.Errorf("rows %q are indexed and must be deleted one by one", from[0])
	}
	m.touch(from)
	return m.batch.DeleteRange(from, to, nil)
}

// noteAbsent remembers that a read has just found no row with a key. Most commands look for a row
// before they create it, and this saves looking again.
func (m *Machine) noteAbsent(key []byte) {
	if indexed(key) {
		m.absent = append(m.absent[:0], key...)
	}
}

// knownAbsent reports whether the open batch is known to lack a row.
func (m *Machine) knownAbsent(key []byte) bool { return bytes.Equal(key, m.absent) }

// beforeSet updates the index for a primary row that gets a value.
func (m *Machine) beforeSet(key, value []byte) error {
	if !m.indexState.covers(key) {
		return nil
	}
	before, err := m.deriveStored(key)
	if err != nil {
		return err
	}
	after, err := derive(key, value, m.schemeOf)
	if err != nil {
		return err
	}
	return m.changeIndex(before, after)
}

// beforeDelete removes a primary row from the index.
func (m *Machine) beforeDelete(key []byte) error {
	if !m.indexState.covers(key) {
		return nil
	}
	before, err := m.deriveStored(key)
	if err != nil {
		return err
	}
	return m.changeIndex(before, derived{})
}

// deriveStored returns what a row contributes to the index now: nothing if it does not exist.
func (m *Machine) deriveStored(key []byte) (derived, error) {
	if m.knownAbsent(key) {
		return derived{}, nil
	}
	value, closer, err := m.batch.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return derived{}, nil
	}
	if err != nil {
		return derived{}, fmt.Errorf("row %q: %w", key, err)
	}
	defer closer.Close()
	return derive(key, value, m.schemeOf)
}

func (m *Machine) schemeOf(id layout.GroupID) layout.Scheme {
	if int64(id) >= int64(len(m.groups)) {
		return layout.Scheme{}
	}
	return m.groups[id].Scheme
}

// changeIndex replaces the contribution of one primary row. Counters change in flushTallies.
func (m *Machine) changeIndex(before, after derived) (err error) {
	for _, old := range before.rows {
		if !slices.ContainsFunc(after.rows, func(r derivedRow) bool { return bytes.Equal(r.key, old.key) }) {
			err = errors.Join(err, m.batch.Delete(old.key, nil))
		}
	}
	for _, r := range after.rows {
		err = errors.Join(err, m.batch.Set(r.key, r.value, nil))
	}
	if before.counter != nil {
		m.tallies.at(before.counter).subtract(before.tally)
	}
	if after.counter != nil {
		m.tallies.at(after.counter).add(after.tally)
	}
	return err
}

// flushTallies writes each counter that the open batch has changed. No command reads counters, and
// sums do not depend on order, so the rows are the same wherever batches end.
func (m *Machine) flushTallies() error {
	defer clear(m.tallies)
	for name, change := range m.tallies {
		if *change == (tally{}) {
			continue
		}
		key := []byte(name)
		var t tally
		_, err := m.get(key, t.code)
		if err != nil {
			return err
		}
		if t.add(*change); t == (tally{}) {
			err = m.delete(key)
		} else {
			err = m.put(key, t.code)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DropIndex deletes the index from rows that no registry uses yet. The leader builds it again.
func DropIndex(db *pebble.DB) (err error) {
	for _, kind := range []byte{rowIndex, rowTally, rowReference, rowPending} {
		err = errors.Join(err, db.DeleteRange([]byte{kind}, []byte{kind + 1}, pebble.NoSync))
	}
	return err
}
