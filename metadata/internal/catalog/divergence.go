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

// MissingRow detects diverged metadata: two copies of the registry that come from different logs. The copy after
// has applied more log entries than the copy before, and its registry time (the state machine's clock) is then.
// MissingRow returns the key of a row of before that after should still have but lacks, or nil.
//
// It checks the newest rows in the expiry queue, such as the stored results of commands. Their keys are random,
// and they are deleted only when they expire after txn.AttemptLifetime. If after has these rows, it has applied
// the commands that wrote them, and so all earlier commands too.
func MissingRow(before, after pebble.Reader, then layout.RegistryTime) (missing []byte, err error) {
	it, err := before.NewIter(&pebble.IterOptions{LowerBound: []byte{txn.RowExpiry}, UpperBound: []byte{txn.RowExpiry + 1}})
	if err != nil {
		return nil, err
	}
	for ok, n := it.Last(), 0; ok && n < missingRowSample; ok, n = it.Prev(), n+1 {
		key := it.Key()
		if len(key) < 10 || layout.RegistryTime(binary.BigEndian.Uint64(key[1:])) <= then {
			break // this row and all older ones may have expired in after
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
