package access

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// AccessKey is a credential of a user. The caller encrypts the secret into Sealed, with an encryption key that is
// never stored in the registry. Each access key is stored in one row, a key-value pair of the state machine.
type AccessKey struct {
	ID       string
	User     string // user ID
	Disabled bool   // a disabled key is rejected like an unknown key
	Created  time.Time
	Sealed   []byte

	// The fields below need cluster version 7.

	Scope       []byte    // a policy document that further limits what the key may do; nil for no limit
	Expires     time.Time // zero if the key never expires
	Description string
}

// Configured reports whether k is the root key that is set in the nodes' configuration. The secret of that key is
// not stored in the registry, and the key has a row only while it is disabled. Disabling it needs cluster version
// 5.
func (k *AccessKey) Configured() bool { return len(k.Sealed) == 0 }

const (
	maxKeyIDSize  = 128
	maxSealedSize = 512
)

func (k *AccessKey) hasTail() bool {
	return len(k.Scope) > 0 || !k.Expires.IsZero() || k.Description != ""
}

// Code encodes or decodes the key. Nothing may follow the key in a row or command, because its last fields are
// optional.
func (k *AccessKey) Code(c *codec.Coder) {
	k.codeOwner(c)
	c.Bool(&k.Disabled)
	c.Time(&k.Created)
	c.Bytes(&k.Sealed, maxSealedSize)
	codeTail(c, k.hasTail, func() {
		c.Bytes(&k.Scope, MaxPolicySize)
		txn.NeedsForPolicy(c, k.Scope)
		c.Time(&k.Expires)
		c.String(&k.Description, MaxDescriptionSize)
	})
}

func (k *AccessKey) codeOwner(c *codec.Coder) {
	c.String(&k.ID, maxKeyIDSize)
	c.String(&k.User, txn.MaxNameSize)
}

// Validate returns an InvalidAccessError if the registry cannot store the key.
func (k *AccessKey) Validate() error {
	switch {
	case k.ID == "" || len(k.ID) > maxKeyIDSize:
		return invalid("an access key ID must have 1 to %d bytes", maxKeyIDSize)
	case len(k.Scope) > MaxPolicySize:
		return invalid("the scope of a key can have at most %d bytes, not %d", MaxPolicySize, len(k.Scope))
	case len(k.Description) > MaxDescriptionSize:
		return invalid("the description of a key can have at most %d bytes", MaxDescriptionSize)
	}
	return nil
}

// PutKey creates or replaces a key. It writes nothing if it rejects the key.
func (m *Machine) PutKey(k AccessKey) (txn.Result, error) {
	var u User
	var old AccessKey
	userFound, err := m.Get(UserKey(k.User), u.Code)
	found, err2 := m.Get(AccessKeyKey(k.ID), old.Code)
	switch err = errors.Join(err, err2); {
	case err != nil || k.ID == "" || found && old.User != k.User:
		return txn.Refuse(txn.ErrInvalid), err
	case !userFound:
		return txn.Refuse(txn.ErrUserNotFound), nil
	case u.IsRole():
		return txn.Refuse(txn.ErrRoleWithKeys), nil
	}
	return m.putLimited(AccessKeyKey(k.ID), 1, k.Code)
}

// keyOf returns the ID of one of a user's keys, or "" if the user has none.
func keyOf(rows pebble.Reader, user string) (id string, err error) {
	err = txn.Each(rows, txn.RowAccess, (*AccessKey).Code, func(k AccessKey) {
		if k.User == user {
			id = k.ID
		}
	})
	return id, err
}

func AccessKeyKey(id string) []byte { return txn.RowKey(txn.RowAccess, []byte(id)) }

type CreateKey struct {
	Request layout.RequestID
	Key     AccessKey
}

func (*CreateKey) CommandKind() txn.Kind { return txn.KindCreateKey }
func (x *CreateKey) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Key.Code(c)
}

func (x *CreateKey) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(tailVersion(x.Key.hasTail()), x.Request, func() (txn.Result, error) {
		if x.Key.ID == "" {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if found, err := m.Has(UserKey(x.Key.User)); err != nil || !found {
			return txn.Refuse(txn.ErrUserNotFound), err
		}
		if found, err := m.Has(AccessKeyKey(x.Key.ID)); err != nil || found {
			return txn.Refuse(txn.ErrKeyExists), err
		}
		return m.PutKey(x.Key)
	})
}

// DisableRootKey is the command that disables the root key that is set in the nodes' configuration. It does so by
// creating a row that marks the key as disabled. Unlike CreateUser and CreateKey, it is accepted when the registry
// is out of space.
type DisableRootKey struct {
	Request layout.RequestID
	ID      string
	Created time.Time
}

func (*DisableRootKey) CommandKind() txn.Kind { return txn.KindDisableRootKey }
func (x *DisableRootKey) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.ID, maxKeyIDSize)
	c.Time(&x.Created)
}

func (x *DisableRootKey) key() AccessKey {
	return AccessKey{ID: x.ID, User: RootUser, Disabled: true, Created: x.Created}
}

func (x *DisableRootKey) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		if x.ID == "" {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if found, err := m.Has(AccessKeyKey(x.ID)); err != nil || found {
			return txn.Refuse(txn.ErrKeyExists), err
		}
		if err := m.RegisterRoot(x.Created); err != nil {
			return txn.Result{}, err
		}
		return m.PutKey(x.key())
	})
}

// ChangeKey is the command that replaces a key, provided that the key has not changed since the caller read it.
type ChangeKey struct {
	Request layout.RequestID
	Was     [16]byte // digest of the row as the caller read it
	Key     AccessKey
}

func (*ChangeKey) CommandKind() txn.Kind { return txn.KindChangeKey }
func (x *ChangeKey) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	x.Key.Code(c)
}

func (x *ChangeKey) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(tailVersion(x.Key.hasTail()), x.Request, func() (txn.Result, error) {
		var k AccessKey
		if found, err := m.Get(AccessKeyKey(x.Key.ID), k.Code); err != nil || !found {
			return txn.Refuse(txn.ErrKeyNotFound), err
		}
		is, err := txn.Digest16(k.Code)
		if err != nil {
			return txn.Result{}, err
		}
		switch {
		case is != x.Was:
			return txn.Refuse(txn.ErrKeyChanged), nil
		case k.User != x.Key.User:
			return txn.Refuse(txn.ErrInvalid), nil
		}
		return txn.Result{}, m.Put(AccessKeyKey(x.Key.ID), x.Key.Code)
	})
}

type DeleteKey struct {
	Request layout.RequestID
	ID      string
}

func (*DeleteKey) CommandKind() txn.Kind { return txn.KindDeleteKey }
func (x *DeleteKey) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.ID, maxKeyIDSize)
}

func (x *DeleteKey) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if found, err := m.Has(AccessKeyKey(x.ID)); err != nil || !found {
			return txn.Refuse(txn.ErrKeyNotFound), err
		}
		return txn.Result{}, m.Delete(AccessKeyKey(x.ID))
	})
}

// CreateKey creates an access key for an existing user.
func (r *Catalog) CreateKey(ctx context.Context, k AccessKey) error {
	if err := k.Validate(); err != nil {
		return err
	}
	return r.db.Do(ctx, &CreateKey{Request: layout.NewRequestID(), Key: k})
}

// DisableRootKey disables the root key that is set in the nodes' configuration, by storing a row that marks the
// key as disabled. To enable the key again, delete that row with DeleteKey.
//
// DisableRootKey returns ErrKeyExists if a key with this ID is already stored. From cluster version 7 on, it also
// works when the registry is out of space.
func (r *Catalog) DisableRootKey(ctx context.Context, id string, now time.Time) error {
	cmd := &DisableRootKey{Request: layout.NewRequestID(), ID: id, Created: now}
	if r.db.Replica.Knows(txn.Version7) {
		return r.db.Do(ctx, cmd)
	}
	root := implicitRoot()
	root.Created = now
	if err := r.CreateUser(ctx, root); err != nil && !errors.Is(err, txn.ErrUserExists) {
		return err
	}
	return r.CreateKey(ctx, cmd.key())
}

// ChangeKey replaces a key with k. It returns ErrKeyChanged if the stored key differs from expected.
func (r *Catalog) ChangeKey(ctx context.Context, expected, k AccessKey) error {
	if err := k.Validate(); err != nil {
		return err
	}
	digest, err := txn.Digest16(expected.Code)
	if err != nil {
		return err
	}
	return r.db.Do(ctx, &ChangeKey{Request: layout.NewRequestID(), Was: digest, Key: k})
}

// DeleteKey deletes an access key.
func (r *Catalog) DeleteKey(ctx context.Context, id string) error {
	return r.db.Do(ctx, &DeleteKey{Request: layout.NewRequestID(), ID: id})
}

// Keys returns all access keys, sorted by ID.
func (r *Catalog) Keys(ctx context.Context) (keys []AccessKey, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		return txn.Each(rows, txn.RowAccess, (*AccessKey).Code, func(k AccessKey) { keys = append(keys, k) })
	})
	return keys, err
}

// KeysOf returns the keys of a user that match, until it has `most` of them. It decodes no key of another user.
func (r *Catalog) KeysOf(ctx context.Context, user string, most int, match func(AccessKey) bool) (keys []AccessKey, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		return txn.Scan(rows, []byte{txn.RowAccess}, func(_, value []byte) error {
			var k AccessKey
			head := codec.Coder{Buf: value, Decoding: true}
			if k.codeOwner(&head); head.Err == nil && k.User != user {
				return nil
			}
			if err := codec.Decode(value, k.Code); err != nil || !match(k) {
				return err
			}
			if keys = append(keys, k); len(keys) >= most {
				return txn.ErrStop
			}
			return nil
		})
	})
	return keys, err
}

// CurrentKey is like Key, but never stale.
func (r *Catalog) CurrentKey(ctx context.Context, id string) (k AccessKey, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error { return txn.Find(rows, AccessKeyKey(id), k.Code, txn.ErrKeyNotFound) })
	return k, err
}

// EachLocalKey visits all access keys in this node's rows, which may lag. It never waits.
func (r *Catalog) EachLocalKey(visit func(AccessKey)) error {
	return r.db.ReadLocal(func(rows pebble.Reader) error { return txn.Each(rows, txn.RowAccess, (*AccessKey).Code, visit) })
}

// Key returns an access key. The key may be stale by up to txn.PermissionsAge, but ErrKeyNotFound is always confirmed
// by a linearizable read.
func (r *Catalog) Key(ctx context.Context, id string) (k AccessKey, err error) {
	find := func(rows pebble.Reader) error {
		return txn.Find(rows, AccessKeyKey(id), k.Code, txn.ErrKeyNotFound)
	}
	err = r.db.Recent(ctx, txn.ErrKeyNotFound, find)
	return k, err
}

// KeyExpiry is the expiration time of an access key.
type KeyExpiry struct {
	ID      string
	Expires time.Time
}

// keyExpiryBytes is the memory that a KeyExpiry takes in the cache, excluding the bytes of its ID.
const keyExpiryBytes = 40

var keyExpiries = txn.CachedQuery[[]KeyExpiry]{Table: txn.AccessTable, Load: loadKeyExpiries}

// LocalKeyExpiries returns the expiration times of the enabled keys of enabled users, earliest first. It reads
// this node's copy of the registry, which may lag. The result is cached until a user, key or policy changes, and
// must not be modified.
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
