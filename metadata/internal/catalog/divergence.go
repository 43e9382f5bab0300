package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// missingRowSample is the maximum number of rows that MissingRow checks.
const missingRowSample = 1000

// MissingRow detects diverged metadata: two copies of the registry that come from different logs. It compares
// their rows, the state machine's key-value pairs. `before` is the older copy, and `after` is the newer one, which
// has applied more log entries. `then` is the registry time (the state machine's clock) of the newer copy.
// MissingRow returns the key of a row that the older copy has, and that the newer copy should still have but
// lacks. It returns nil if it finds none.
//
// Commands write temporary rows, such as their stored results, whose keys contain random IDs. Such a row is
// deleted only when it expires after txn.AttemptLifetime. The expiry queue lists these rows in order of their
// expiration time. MissingRow takes the newest items of the older copy's queue and looks them up in the newer
// copy. If the newer copy has them, it has applied the same commands that wrote them in the older copy, and so all
// earlier commands too.
func MissingRow(before, after pebble.Reader, then layout.RegistryTime) (missing []byte, err error) {
	it, err := before.NewIter(&pebble.IterOptions{LowerBound: []byte{txn.RowExpiry}, UpperBound: []byte{txn.RowExpiry + 1}})
	if err != nil {
		return nil, err
	}
	for ok, n := it.Last(), 0; ok && n < missingRowSample; ok, n = it.Prev(), n+1 {
		key := it.Key()
		if len(key) < 10 || layout.RegistryTime(binary.BigEndian.Uint64(key[1:])) <= then {
			break // this row and all older ones may already have expired in the newer copy
		}
		if there, err := txn.GetRow(after, key, nil); err != nil {
			return nil, errors.Join(err, it.Close())
		} else if !there {
			missing = bytes.Clone(key[9:])
			break
		}
	}
	return missing, it.Close()
}
