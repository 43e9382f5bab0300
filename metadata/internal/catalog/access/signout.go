package access

import (
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// signOutAge is how long a sign-out is stored. It is twice the life of a console session, and registry time stops
// while the cluster is down, so the session always expires first.
const signOutAge = layout.RegistryTime(24 * time.Hour / time.Millisecond)

func signOutKey(session string) []byte { return txn.RowKey(txn.RowSignOut, []byte(session)) }

// SignOut is the command that ends one session of the web console. A duplicate changes nothing.
type SignOut struct{ Session string }

func (*SignOut) CommandKind() txn.Kind { return txn.KindSignOut }
func (x *SignOut) Code(c *codec.Coder) { c.String(&x.Session, maxKeyIDSize) }

func (x *SignOut) Apply(m *Machine) (txn.Result, error) {
	if m.Meta.Version() < txn.Version12 {
		return txn.Refuse(txn.ErrNotYet), nil
	}
	if found, err := m.Has(signOutKey(x.Session)); err != nil || found {
		return txn.Result{}, err
	}
	return txn.Result{}, m.PutFor(signOutAge, signOutKey(x.Session), func(*codec.Coder) {})
}

// SignOut records that the console session with this ID has ended. It needs cluster version 12.
func (r *Catalog) SignOut(ctx context.Context, session string) error {
	return r.db.Do(ctx, &SignOut{Session: session})
}

// SignedOut reports whether SignOut has ended a session. The read is linearizable.
func (r *Catalog) SignedOut(ctx context.Context, session string) (bool, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (bool, error) { return txn.GetRow(rows, signOutKey(session), nil) })
}
