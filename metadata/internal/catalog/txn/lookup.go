package txn

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Commands are applied one at a time, so their point lookups limit the write rate of a cluster. The state machine
// is the only writer of its database, which lets it answer most lookups from memory. See "Lookups of commands" in
// DESIGN.md.

// Get reads a row, taking the open batch into account, and decodes it with code. It reports whether the row
// exists.
func (m *Machine) Get(key []byte, code func(*codec.Coder)) (bool, error) {
	value, found, err := m.Value(key)
	if err != nil {
		return false, err
	}
	if !found {
		m.noteAbsent(key)
		return false, nil
	}
	if code == nil {
		return true, nil
	}
	m.decoder = codec.Coder{Buf: value, Decoding: true}
	if err := m.decoder.DecodeAll(code); err != nil {
		return false, fmt.Errorf("row %q: %w", key, err)
	}
	return true, nil
}

func (m *Machine) Has(key []byte) (bool, error) {
	_, found, err := m.Value(key)
	return found, err
}

// Value is like Get, but returns the encoded row. The caller must not change it, or use it after the next write.
func (m *Machine) Value(key []byte) (value []byte, found bool, err error) {
	if value, ok := m.hot.get(key); ok {
		return value, true, nil
	}
	if m.fresh.excludes(key) {
		return nil, false, nil
	}
	if m.filters.admit(key) {
		return m.filters.seek(m.Batch, key)
	}
	value, closer, err := m.Batch.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, m.fresh.watch(m.Batch, key)
	}
	if err != nil {
		return nil, false, fmt.Errorf("row %q: %w", key, err)
	}
	defer closer.Close()
	m.hot.set(key, value)
	return bytes.Clone(value), true, nil
}
