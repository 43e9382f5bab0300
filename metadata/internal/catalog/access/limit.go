package access

import (
	"cmp"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MaxOfAKind limits the users and roles, the access keys, and the items of each ItemKind, from cluster version 12 on. A
// registry that has more keeps them.
const MaxOfAKind = 100_000

// putLimited writes a row, unless it is new and its kind, the first prefixBytes of its key, has reached the limit. It is
// the only way to add such a row.
func (m *Machine) putLimited(key []byte, prefixBytes int, code func(*codec.Coder)) (txn.Result, error) {
	if exists, err := m.Has(key); exists || err != nil || m.Meta.Version() < txn.Version12 {
		return txn.Result{}, cmp.Or(err, m.Put(key, code))
	}
	prefix := string(key[:prefixBytes])
	count, known := m.Counts[prefix]
	if !known || count >= m.MaxRows {
		count = 0
		if err := txn.Scan(m.Batch, key[:prefixBytes], func(_, _ []byte) error { count++; return nil }); err != nil {
			return txn.Result{}, err
		}
	}
	if count >= m.MaxRows {
		return txn.Refuse(txn.ErrTooManyItems), nil
	}
	m.Counts[prefix] = count + 1
	return txn.Result{}, m.Put(key, code)
}
