package access

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// User is an identity that owns access keys and buckets. Each user is stored in one row, a key-value pair of the
// state machine.
type User struct {
	ID      string
	Name    string
	Created time.Time

	// The fields below need cluster version 7.

	Restricted bool // the user may do only what policies and ACLs explicitly grant; cannot be changed after creation
	Disabled   bool
	Epoch      Epoch
	Policies   Names
	Groups     Names
	Trust      Trust // which tokens may assume this user as a role (see IsRole); a role must be Restricted
}

// RootUser is the ID of the root user, which exists even if it has no row.
const RootUser = "usr-root"

// implicitRoot is the root user while it has no row.
func implicitRoot() User { return User{ID: RootUser, Name: "root"} }

// Epoch is a value that allows a user's sessions (temporary credentials) to be revoked. Each session records the
// user's epoch, and is valid only while that epoch is unchanged. The registry assigns an epoch when a user is
// created, and a new one when User.Trust changes. The root user and users created before cluster version 7 have
// the zero epoch until their sessions are first revoked.
type Epoch [16]byte

// NewEpoch returns a random epoch.
func NewEpoch() Epoch { return Epoch(layout.NewRequestID()) }

// IsRole reports whether the user is a role. A role has no access keys; clients assume it with an OpenID Connect
// token.
func (u *User) IsRole() bool { return u.Trust != Trust{} }

// HasTail reports whether the user's encoding has a tail: the optional fields at its end, which need cluster
// version 7. It has one if any of those fields is set.
func (u *User) HasTail() bool { return *u != User{ID: u.ID, Name: u.Name, Created: u.Created} }

// codeTail encodes or decodes the optional fields at the end of a row or command, by calling `code`. The callback
// `set` reports whether any of those fields has a value. If none has, nothing is encoded.
func codeTail(c *codec.Coder, set func() bool, code func()) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !set() {
		return
	}
	txn.Needs(c, txn.Version7)
	if code(); !set() {
		c.Fail("optional fields are present but empty")
	}
}

// Code encodes or decodes the user. Nothing may follow the user in a row or command, because its last fields are
// optional.
func (u *User) Code(c *codec.Coder) {
	c.String(&u.ID, txn.MaxNameSize)
	c.String(&u.Name, txn.MaxNameSize)
	c.Time(&u.Created)
	codeTail(c, u.HasTail, func() {
		c.Bool(&u.Restricted)
		c.Bool(&u.Disabled)
		c.Fixed(u.Epoch[:])
		u.Policies.Code(c)
		u.Groups.Code(c)
		u.Trust.Code(c)
	})
}

// Validate returns an InvalidAccessError if the registry cannot store the user.
func (u *User) Validate() error {
	switch {
	case u.ID == "" || len(u.ID) > txn.MaxNameSize || len(u.Name) > txn.MaxNameSize || strings.IndexByte(u.ID, 0) >= 0:
		return invalid("a user needs an ID without NUL, and its ID and name can have at most %d bytes", txn.MaxNameSize)
	case u.ID == RootUser && u.Restricted:
		return invalid("the root user cannot be restricted")
	case u.IsRole() && !u.Restricted:
		return invalid("only a restricted user can have trust rules")
	}
	return cmp.Or(validateAttached("policy", u.Policies), validateAttached("group", u.Groups), u.Trust.validate())
}

// References returns the names of the policies, the groups or the provider that the user refers to, depending on
// kind.
func (u *User) References(kind ItemKind) []string {
	switch {
	case kind == ItemPolicy:
		return u.Policies.List()
	case kind == ItemGroup:
		return u.Groups.List()
	case kind == ItemProvider && u.IsRole():
		return []string{u.Trust.Provider}
	}
	return nil
}

// GetUser reads a user. It finds the root user even if that user has no row.
func GetUser(rows pebble.Reader, id string) (u User, found bool, err error) {
	if found, err = txn.GetRow(rows, UserKey(id), u.Code); err == nil && !found && id == RootUser {
		return implicitRoot(), true, nil
	}
	return u, found, err
}

// PutUser creates or replaces a user. It writes nothing if it rejects the user.
//
// If u.Epoch is neither zero nor the stored epoch, it replaces the stored epoch. Otherwise the stored epoch is
// kept, unless the user is new or its Trust has changed. In those two cases, from cluster version 7 on, the
// request ID becomes the new epoch. The request ID is suitable because it is random, but the same on all nodes.
func (m *Machine) PutUser(u User, request layout.RequestID) (txn.Result, error) {
	old, found, err := GetUser(m.Batch, u.ID)
	switch {
	case err != nil || u.Validate() != nil:
		return txn.Refuse(txn.ErrInvalid), err
	case found && old.Restricted != u.Restricted:
		return txn.Refuse(txn.ErrRestrictedFixed), nil
	}
	for _, kind := range []ItemKind{ItemPolicy, ItemGroup, ItemProvider} {
		if r, err := requireItems(m.Batch, kind, u.References(kind)...); Refused(r, err) {
			return r, err
		}
	}
	if found && u.IsRole() && !old.IsRole() {
		if key, err := keyOf(m.Batch, u.ID); err != nil || key != "" {
			return RefuseAbout(txn.ErrRoleWithKeys, key), err
		}
	}
	u.Epoch = cmp.Or(u.Epoch, old.Epoch)
	if u.Epoch == old.Epoch && (!found || u.Trust != old.Trust) && m.Meta.Version() >= txn.Version7 {
		u.Epoch = Epoch(request)
	}
	return m.putLimited(UserKey(u.ID), 1, u.Code)
}

// RegisterRoot creates the row of the root user if it does not exist. An access key can be stored only for a user
// that has a row.
func (m *Machine) RegisterRoot(created time.Time) error {
	root := implicitRoot()
	root.Created = created
	_, err := m.Create(UserKey(RootUser), root.Code, txn.ErrUserExists)
	return err
}

func UserKey(id string) []byte { return txn.RowKey(txn.RowUser, []byte(id)) }

type CreateUser struct {
	Request layout.RequestID
	User    User
}

func (*CreateUser) CommandKind() txn.Kind { return txn.KindCreateUser }
func (x *CreateUser) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.User.Code(c)
}

func (x *CreateUser) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(tailVersion(x.User.HasTail()), x.Request, func() (txn.Result, error) {
		if found, err := m.Has(UserKey(x.User.ID)); err != nil || found {
			return txn.Refuse(txn.ErrUserExists), err
		}
		return m.PutUser(x.User, x.Request)
	})
}

// tailVersion returns the cluster version that a user or key needs, depending on whether it has optional fields.
func tailVersion(hasTail bool) txn.Version {
	if hasTail {
		return txn.Version7
	}
	return txn.Version1
}

// ChangeUser is the command that replaces a user, provided that the user has not changed since the caller read it.
type ChangeUser struct {
	Request layout.RequestID
	Was     [16]byte // digest of the row as the caller read it
	User    User
}

func (*ChangeUser) CommandKind() txn.Kind { return txn.KindChangeUser }
func (x *ChangeUser) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	x.User.Code(c)
}

func (x *ChangeUser) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		old, found, err := GetUser(m.Batch, x.User.ID)
		if err != nil || !found {
			return txn.Refuse(txn.ErrUserNotFound), err
		}
		if is, err := txn.Digest16(old.Code); err != nil || is != x.Was {
			return txn.Refuse(txn.ErrAccessChanged), err
		}
		return m.PutUser(x.User, x.Request)
	})
}

// CreateUser creates a user.
func (r *Catalog) CreateUser(ctx context.Context, u User) error {
	if err := u.Validate(); err != nil {
		return err
	}
	return DoAbout(ctx, r.db, &CreateUser{Request: layout.NewRequestID(), User: u})
}

// ChangeUser replaces a user with u. It returns ErrAccessChanged if the stored user differs from expected. Set
// u.Epoch to NewEpoch() to revoke the user's sessions. A change of Trust always revokes them.
func (r *Catalog) ChangeUser(ctx context.Context, expected, u User) error {
	if err := u.Validate(); err != nil {
		return err
	}
	digest, err := txn.Digest16(expected.Code)
	if err != nil {
		return err
	}
	return DoAbout(ctx, r.db, &ChangeUser{Request: layout.NewRequestID(), Was: digest, User: u})
}

// User returns the user with the given ID. It finds RootUser even if that user has no row, whereas the method
// Users lists only users that have a row.
func (r *Catalog) User(ctx context.Context, id string) (User, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (User, error) {
		u, found, err := GetUser(rows, id)
		if err == nil && !found {
			err = txn.ErrUserNotFound
		}
		return u, err
	})
}

// Users returns all stored users, sorted by ID.
func (r *Catalog) Users(ctx context.Context) (users []User, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		return txn.Each(rows, txn.RowUser, (*User).Code, func(u User) { users = append(users, u) })
	})
	return users, err
}
