package access

import (
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// KeyExpiry is when an access key expires.
type KeyExpiry struct {
	ID      string
	Expires time.Time
}

// keyExpiryBytes is the size of a KeyExpiry without the text of its ID.
const keyExpiryBytes = 40

var keyExpiries = txn.CachedQuery[[]KeyExpiry]{Table: txn.AccessTable, Load: loadKeyExpiries}

// LocalKeyExpiries returns the expiries of the enabled keys of enabled users, earliest first. It reads
// this node's rows, which may lag, and scans them only after a change. The result must not be modified.
func (r *Catalog) LocalKeyExpiries() ([]KeyExpiry, error) {
	return keyExpiries.Local(r.db, &r.expiries, "")
}

func loadKeyExpiries(rows pebble.Reader, _ string) (all []KeyExpiry, bytes int, err error) {
	disabled := map[string]bool{}
	err = errors.Join(
		txn.Each(rows, txn.RowUser, (*User).Code, func(u User) { disabled[u.ID] = u.Disabled }),
		txn.Each(rows, txn.RowAccess, (*AccessKey).Code, func(k AccessKey) {
			if !k.Expires.IsZero() && !k.Disabled && !disabled[k.User] {
				all, bytes = append(all, KeyExpiry{k.ID, k.Expires}), bytes+keyExpiryBytes+len(k.ID)
			}
		}),
	)
	slices.SortStableFunc(all, func(a, b KeyExpiry) int { return a.Expires.Compare(b.Expires) })
	return all, bytes, err
}
