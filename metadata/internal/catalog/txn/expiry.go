package txn

import (
	"encoding/binary"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Remembered results, ended uploads and superseded attempts are rows with an
// end. Each has a twin in the expiry queue, whose key starts with the registry
// time of that end.

// ExpiryBacklog reports whether the last pack left rows that have reached their end.
func (m *Machine) ExpiryBacklog() bool { return m.nextExpiry != 0 && m.nextExpiry <= m.Meta.Time }

// Expire deletes what has reached its end, a bounded number of rows at a time.
func (m *Machine) Expire() error {
	if m.nextExpiry > m.Meta.Time {
		return nil
	}
	from := Be64([]byte{RowExpiry}, uint64(m.nextExpiry)) // steps over the tombstones of earlier rounds
	var due [][]byte
	m.nextExpiry = ^layout.RegistryTime(0)
	err := ScanRange(m.Batch, from, []byte{RowExpiry + 1}, func(key, _ []byte) error {
		if len(key) < 10 {
			return codec.ErrMalformed
		}
		at := layout.RegistryTime(binary.BigEndian.Uint64(key[1:]))
		if at > m.Meta.Time || len(due) == expiriesPerPack {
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
