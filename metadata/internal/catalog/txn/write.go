package txn

import (
	"bytes"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Only this file writes primary rows to the machine's batch, so that none changes without its index
// rows. internal/lint enforces that.

// indexer maintains the index. It is told of each primary row that is about to change.
type indexer interface {
	BeforeSet(key, value []byte) error
	BeforeDelete(key []byte) error
}

func (m *Machine) Put(key []byte, code func(*codec.Coder)) error {
	c := &m.encoder
	*c = codec.Coder{Buf: c.Buf[:0]}
	if code(c); c.Err != nil {
		return fmt.Errorf("row %q: %w", key, c.Err)
	}
	return m.Set(key, c.Buf)
}

// Set is Put for a value that is already encoded.
func (m *Machine) Set(key, value []byte) error {
	if Indexed(key) {
		if err := m.Index.BeforeSet(key, value); err != nil {
			return err
		}
	}
	if bytes.Equal(key, m.absent) {
		m.absent = m.absent[:0]
	}
	m.touch(key)
	return m.Batch.Set(key, value, nil)
}

func (m *Machine) Delete(key []byte) error {
	if Indexed(key) {
		if err := m.Index.BeforeDelete(key); err != nil {
			return err
		}
	}
	m.touch(key)
	return m.Batch.Delete(key, nil)
}

// DeleteKind deletes all rows of a kind, which must not be a primary one.
func (m *Machine) DeleteKind(kind byte) error { return m.DeleteSpan([]byte{kind}, []byte{kind + 1}) }

// DeleteSpan deletes a range of rows of one such kind with a single tombstone.
func (m *Machine) DeleteSpan(from, to []byte) error {
	if Indexed(from) {
		return fmt.Errorf("rows %q are indexed and must be deleted one by one", from[0])
	}
	m.touch(from)
	return m.Batch.DeleteRange(from, to, nil)
}

// noteAbsent remembers that a read has just found no row with a key. Most commands look for a row
// before they create it, and this saves looking again.
func (m *Machine) noteAbsent(key []byte) {
	if Indexed(key) {
		m.absent = append(m.absent[:0], key...)
	}
}

// KnownAbsent reports whether the open batch is known to lack a row.
func (m *Machine) KnownAbsent(key []byte) bool { return bytes.Equal(key, m.absent) }
