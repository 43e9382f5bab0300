package txn

import (
	"encoding/binary"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Some rows (key-value pairs in Pebble), such as the stored result of a command, exist only to recognize a command
// that appears in the log twice. These rows are needed only for a limited time. Machine.PutFor writes such a row
// together with an entry in the expiry queue (RowExpiry). The key of the entry is the registry time at which the
// row expires, followed by the row's key. Registry time is the monotonic clock that log entries carry.

// ExpiryBacklog reports whether expired rows remain that the last call of Expire did not delete.
func (m *Machine) ExpiryBacklog() bool { return m.nextExpiry != 0 && m.nextExpiry <= m.Meta.Time }

// Expire deletes expired rows and their queue entries, at most expiriesPerBatch of them in one call.
func (m *Machine) Expire() error {
	if m.nextExpiry > m.Meta.Time {
		return nil
	}
	// Start after the entries that earlier calls deleted, so that the scan need not step over the tombstones that
	// Pebble keeps for them.
	from := Be64([]byte{RowExpiry}, uint64(m.nextExpiry))
	var due [][]byte
	m.nextExpiry = ^layout.RegistryTime(0)
	err := ScanRange(m.Batch, from, []byte{RowExpiry + 1}, func(key, _ []byte) error {
		if len(key) < 10 {
			return codec.ErrMalformed
		}
		at := layout.RegistryTime(binary.BigEndian.Uint64(key[1:]))
		if at > m.Meta.Time || len(due) == expiriesPerBatch {
			m.nextExpiry = at
			return ErrStop
		}
		due = append(due, append([]byte(nil), key...))
		return nil
	})
	if err != nil {
		return err
	}
	for _, key := range due {
		if err := errors.Join(m.Delete(key[9:]), m.Delete(key)); err != nil {
			return err
		}
	}
	return nil
}
