package txn

import (
	"bytes"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// The state machine keeps an index that is derived from the primary rows (see PrimaryKinds). All writes of primary
// rows go through this file, which updates the index with each of them. A test in internal/lint enforces that.

// An indexer maintains the index. It is called before each change of a primary row.
type indexer interface {
	BeforeSet(key, value []byte) error
	BeforeDelete(key []byte) error
}

// Put encodes a value with code, and writes it to the open batch.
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

// DeleteKind deletes all rows of a kind. The kind must not be one of PrimaryKinds.
func (m *Machine) DeleteKind(kind byte) error { return m.DeleteSpan([]byte{kind}, []byte{kind + 1}) }

// DeleteSpan deletes the keys in [from, to) with a single range tombstone. The keys must all be of one kind, which
// must not be one of PrimaryKinds.
func (m *Machine) DeleteSpan(from, to []byte) error {
	if Indexed(from) {
		return fmt.Errorf("rows %q are indexed and must be deleted one by one", from[0])
	}
	m.touch(from)
	return m.Batch.DeleteRange(from, to, nil)
}

// noteAbsent remembers that a read has just found no row with the given key. Most commands read a key before they
// create its row. The indexer also needs the row's old value, and can then skip its own read.
func (m *Machine) noteAbsent(key []byte) {
	if Indexed(key) {
		m.absent = append(m.absent[:0], key...)
	}
}

// KnownAbsent reports whether key is known to have no row, taking the open batch into account.
func (m *Machine) KnownAbsent(key []byte) bool { return bytes.Equal(key, m.absent) }
