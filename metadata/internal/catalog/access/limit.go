package access

import (
	"cmp"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MaxOfAKind limits the users and roles, the access keys, and the items of each ItemKind, from cluster version 12 on. A
// registry that has more keeps them.
const MaxOfAKind = 100_000

// RowCount is an upper bound of a number of rows. It is exact until Machine.AccessDeletes changes.
type RowCount struct {
	rows    int
	deletes uint64 // Machine.AccessDeletes when the rows were counted
}

// putLimited writes a row, unless it is new and its kind, the first prefixBytes of its key, has reached the limit. It is
// the only way to add such a row.
func (m *Machine) putLimited(key []byte, prefixBytes int, code func(*codec.Coder)) (txn.Result, error) {
	if exists, err := m.Has(key); exists || err != nil || m.Meta.Version() < txn.Version12 {
		return txn.Result{}, cmp.Or(err, m.Put(key, code))
	}
	prefix := string(key[:prefixBytes])
	count, known := m.Counts[prefix]
	if !known || count.rows >= m.MaxRows && count.deletes != m.AccessDeletes {
		count = RowCount{deletes: m.AccessDeletes}
		if err := txn.Scan(m.Batch, key[:prefixBytes], func(_, _ []byte) error { count.rows++; return nil }); err != nil {
			return txn.Result{}, err
		}
		m.Counts[prefix] = count
	}
	if count.rows >= m.MaxRows {
		return txn.Refuse(txn.ErrTooManyItems), nil
	}
	count.rows++
	m.Counts[prefix] = count
	return txn.Result{}, m.Put(key, code)
}
