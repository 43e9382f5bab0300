package catalog

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// AccessKey is a credential of a user. Its secret is sealed before it comes
// here, by a key that no registry holds.
type AccessKey struct {
	ID       string
	User     string // user ID
	Disabled bool   // refused like an unknown key until it is enabled again
	Created  time.Time
	Sealed   []byte

	// The fields below need Version7.

	Scope       []byte    // an identity policy that limits the key; nil for no limit
	Expires     time.Time // zero for never
	Description string
}

// Configured reports whether the secret of the key is in the settings of nodes. The
// registry has such a key only while it is disabled, and only from Version5 on.
func (k *AccessKey) Configured() bool { return len(k.Sealed) == 0 }

const (
	maxKeyIDSize  = 128
	maxSealedSize = 512
)

func (k *AccessKey) hasTail() bool {
	return len(k.Scope) > 0 || !k.Expires.IsZero() || k.Description != ""
}

// code must come last in a row or command.
func (k *AccessKey) code(c *codec.Coder) {
	c.String(&k.ID, maxKeyIDSize)
	c.String(&k.User, maxNameSize)
	c.Bool(&k.Disabled)
	c.Time(&k.Created)
	c.Bytes(&k.Sealed, maxSealedSize)
	codeTail(c, k.hasTail, func() {
		c.Bytes(&k.Scope, MaxPolicySize)
		needsForPolicy(c, k.Scope)
		c.Time(&k.Expires)
		c.String(&k.Description, MaxDescriptionSize)
	})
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

// putKey creates or replaces a key. A refusal writes nothing.
func (m *Machine) putKey(k AccessKey) (Result, error) {
	var u User
	var old AccessKey
	userFound, err := m.get(userKey(k.User), u.code)
	found, err2 := m.get(accessKeyKey(k.ID), old.code)
	switch err = errors.Join(err, err2); {
	case err != nil || k.ID == "" || found && old.User != k.User:
		return refuse(ErrInvalid), err
	case !userFound:
		return refuse(ErrUserNotFound), nil
	case u.IsRole():
		return refuse(ErrRoleWithKeys), nil
	}
	return Result{}, m.put(accessKeyKey(k.ID), k.code)
}

// keyOf returns the ID of one of a user's keys, or "".
func keyOf(rows pebble.Reader, user string) (id string, err error) {
	err = each(rows, rowAccess, (*AccessKey).code, func(k AccessKey) {
		if k.User == user {
			id = k.ID
		}
	})
	return id, err
}

func accessKeyKey(id string) []byte { return rowKey(rowAccess, []byte(id)) }

type createKey struct {
	Request layout.RequestID
	Key     AccessKey
}

func (*createKey) kind() commandKind { return kindCreateKey }
func (x *createKey) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Key.code(c)
}

func (x *createKey) apply(m *Machine) (Result, error) {
	return m.onceSince(tailVersion(x.Key.hasTail()), x.Request, func() (Result, error) {
		if x.Key.ID == "" {
			return refuse(ErrInvalid), nil
		}
		if found, err := m.has(userKey(x.Key.User)); err != nil || !found {
			return refuse(ErrUserNotFound), err
		}
		if found, err := m.has(accessKeyKey(x.Key.ID)); err != nil || found {
			return refuse(ErrKeyExists), err
		}
		return m.putKey(x.Key)
	})
}

// disableRootKey records that the root key in the nodes' settings is disabled. Unlike createUser and
// createKey, it is accepted when the registry is full.
type disableRootKey struct {
	Request layout.RequestID
	ID      string
	Created time.Time
}

func (*disableRootKey) kind() commandKind { return kindDisableRootKey }
func (x *disableRootKey) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.ID, maxKeyIDSize)
	c.Time(&x.Created)
}

func (x *disableRootKey) key() AccessKey {
	return AccessKey{ID: x.ID, User: RootUser, Disabled: true, Created: x.Created}
}

func (x *disableRootKey) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		if x.ID == "" {
			return refuse(ErrInvalid), nil
		}
		if found, err := m.has(accessKeyKey(x.ID)); err != nil || found {
			return refuse(ErrKeyExists), err
		}
		if err := m.registerRoot(x.Created); err != nil {
			return Result{}, err
		}
		return m.putKey(x.key())
	})
}

// changeKey replaces a key that is still as the caller saw it.
type changeKey struct {
	Request layout.RequestID
	Was     [16]byte // digest of the row
	Key     AccessKey
}

func (*changeKey) kind() commandKind { return kindChangeKey }
func (x *changeKey) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	x.Key.code(c)
}

func (x *changeKey) apply(m *Machine) (Result, error) {
	return m.onceSince(tailVersion(x.Key.hasTail()), x.Request, func() (Result, error) {
		var k AccessKey
		if found, err := m.get(accessKeyKey(x.Key.ID), k.code); err != nil || !found {
			return refuse(ErrKeyNotFound), err
		}
		is, err := digest16(k.code)
		if err != nil {
			return Result{}, err
		}
		switch {
		case is != x.Was:
			return refuse(ErrKeyChanged), nil
		case k.User != x.Key.User:
			return refuse(ErrInvalid), nil
		}
		return Result{}, m.put(accessKeyKey(x.Key.ID), x.Key.code)
	})
}

type deleteKey struct {
	Request layout.RequestID
	ID      string
}

func (*deleteKey) kind() commandKind { return kindDeleteKey }
func (x *deleteKey) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.ID, maxKeyIDSize)
}

func (x *deleteKey) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if found, err := m.has(accessKeyKey(x.ID)); err != nil || !found {
			return refuse(ErrKeyNotFound), err
		}
		return Result{}, m.delete(accessKeyKey(x.ID))
	})
}

// CreateKey makes an access key of a user.
func (r *Catalog) CreateKey(ctx context.Context, k AccessKey) error {
	if err := k.Validate(); err != nil {
		return err
	}
	return r.do(ctx, &createKey{Request: layout.NewRequestID(), Key: k})
}

// DisableRootKey disables the root key in the nodes' settings, and DeleteKey enables it again. It
// returns ErrKeyExists if the ID has a row. From Version7 it also works when the registry is full.
func (r *Catalog) DisableRootKey(ctx context.Context, id string, now time.Time) error {
	cmd := &disableRootKey{Request: layout.NewRequestID(), ID: id, Created: now}
	if r.replica.Knows(Version7) {
		return r.do(ctx, cmd)
	}
	root := implicitRoot()
	root.Created = now
	if err := r.CreateUser(ctx, root); err != nil && !errors.Is(err, ErrUserExists) {
		return err
	}
	return r.CreateKey(ctx, cmd.key())
}

// ChangeKey replaces a key if it is still what it was.
func (r *Catalog) ChangeKey(ctx context.Context, was, k AccessKey) error {
	if err := k.Validate(); err != nil {
		return err
	}
	digest, err := digest16(was.code)
	if err != nil {
		return err
	}
	return r.do(ctx, &changeKey{Request: layout.NewRequestID(), Was: digest, Key: k})
}

// DeleteKey ends an access key.
func (r *Catalog) DeleteKey(ctx context.Context, id string) error {
	return r.do(ctx, &deleteKey{Request: layout.NewRequestID(), ID: id})
}

// Keys returns all access keys by ID.
func (r *Catalog) Keys(ctx context.Context) (keys []AccessKey, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		return each(rows, rowAccess, (*AccessKey).code, func(k AccessKey) { keys = append(keys, k) })
	})
	return keys, err
}

// Key finds an access key. A positive answer may be as old as RightsAge, a negative
// one is a fact.
func (r *Catalog) Key(ctx context.Context, id string) (k AccessKey, err error) {
	look := func(rows pebble.Reader) error {
		return find(rows, accessKeyKey(id), k.code, ErrKeyNotFound)
	}
	err = r.recent(ctx, ErrKeyNotFound, look)
	return k, err
}

// KeyDisabled reports whether there is a disabled access key of an ID. Either answer may be
// as old as RightsAge.
func (r *Catalog) KeyDisabled(ctx context.Context, id string) (bool, error) {
	var k AccessKey
	err := r.recent(ctx, nil, func(rows pebble.Reader) error {
		return find(rows, accessKeyKey(id), k.code, nil)
	})
	return k.Disabled, err
}
