package txn

import (
	"bytes"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// The state machine stores its state as rows, which are key-value pairs in a Pebble database. The first byte of a
// key gives the kind of row. Changes are collected in a Pebble batch, Machine.Batch, until they are committed.
//
// The rows of objects, versions, parts and garbage entries are called primary rows (see PrimaryKinds), because a
// secondary index is derived from them. All writes of primary rows go through this file, which updates the index
// with each write. A test in tests/lint enforces that.

// An indexer maintains the index. It is called before each change of a primary row.
type indexer interface {
	BeforeSet(key, value []byte) error
	BeforeDelete(key []byte) error
}

// Put encodes a value with code, and writes it to m.Batch under key.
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
	m.hot.set(key, value)
	m.fresh.add(key)
	return m.Batch.Set(key, value, nil)
}

func (m *Machine) Delete(key []byte) error {
	if Indexed(key) {
		if err := m.Index.BeforeDelete(key); err != nil {
			return err
		}
	}
	m.touchDeleted(key)
	m.hot.drop(key)
	return m.Batch.Delete(key, nil)
}

func (m *Machine) touchDeleted(key []byte) {
	if m.touch(key); key[0] == RowUser || key[0] == RowAccess || key[0] == RowItem {
		m.AccessDeletes++
	}
}

// DeleteKind deletes all rows of a kind. The kind must not be one of PrimaryKinds.
func (m *Machine) DeleteKind(kind byte) error { return m.DeleteSpan([]byte{kind}, []byte{kind + 1}) }

// DeleteSpan deletes the keys in [from, to) with a single range tombstone. The keys must all be of one kind, which
// must not be one of PrimaryKinds.
func (m *Machine) DeleteSpan(from, to []byte) error {
	if Indexed(from) {
		return fmt.Errorf("rows %q are indexed and must be deleted one by one", from[0])
	}
	m.touchDeleted(from)
	if isHot(from) {
		m.hot = hotRows{}
	}
	return m.Batch.DeleteRange(from, to, nil)
}

// noteAbsent remembers that a read has just found no row with the given key. Most commands look up a key before
// they create its row. When the row is then written, the indexer needs the row's old value, and can use
// KnownAbsent instead of looking up the key a second time. Only the most recent key is remembered.
func (m *Machine) noteAbsent(key []byte) {
	if Indexed(key) {
		m.absent = append(m.absent[:0], key...)
	}
}

// KnownAbsent reports whether key is the key that noteAbsent last recorded, and has not been written since.
func (m *Machine) KnownAbsent(key []byte) bool { return bytes.Equal(key, m.absent) }
