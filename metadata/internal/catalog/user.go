package catalog

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// User is who access keys stand for and buckets belong to.
type User struct {
	ID      string
	Name    string
	Created time.Time

	// The fields below need Version7.

	Restricted bool // has only what policies grant; fixed at creation
	Disabled   bool
	Epoch      Epoch
	Policies   Names
	Groups     Names
	Trust      Trust // set for a role, which is restricted and has no keys
}

// RootUser is the ID of the root user, which exists even if it has no row.
const RootUser = "usr-root"

// implicitRoot is the root user while it has no row.
func implicitRoot() User { return User{ID: RootUser, Name: "root"} }

// Epoch is recorded in a user's sessions, which are valid only while the user still has it. The
// registry assigns one to a new user, and a new one when trust changes. It is zero for root and for
// users created before Version7, until their sessions are first revoked.
type Epoch [16]byte

// NewEpoch returns a random epoch.
func NewEpoch() Epoch { return Epoch(layout.NewRequestID()) }

// IsRole reports whether the user is assumed with a web identity instead of having keys.
func (u *User) IsRole() bool { return u.Trust != Trust{} }

func (u *User) hasTail() bool { return *u != User{ID: u.ID, Name: u.Name, Created: u.Created} }

// codeTail codes optional fields at the end of a row or command. They take no byte unless one is set.
func codeTail(c *codec.Coder, set func() bool, code func()) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !set() {
		return
	}
	needs(c, Version7)
	if code(); !set() {
		c.Fail("optional fields are present but empty")
	}
}

// code must come last in a row or command.
func (u *User) code(c *codec.Coder) {
	c.String(&u.ID, maxNameSize)
	c.String(&u.Name, maxNameSize)
	c.Time(&u.Created)
	codeTail(c, u.hasTail, func() {
		c.Bool(&u.Restricted)
		c.Bool(&u.Disabled)
		c.Fixed(u.Epoch[:])
		u.Policies.code(c)
		u.Groups.code(c)
		u.Trust.code(c)
	})
}

// Validate returns an InvalidAccessError if the registry cannot store the user.
func (u *User) Validate() error {
	switch {
	case u.ID == "" || len(u.ID) > maxNameSize || len(u.Name) > maxNameSize || strings.IndexByte(u.ID, 0) >= 0:
		return invalid("a user needs an ID without NUL, and its ID and name can have at most %d bytes", maxNameSize)
	case u.ID == RootUser && u.Restricted:
		return invalid("the root user cannot be restricted")
	case u.IsRole() && !u.Restricted:
		return invalid("only a restricted user can have trust rules")
	}
	return cmp.Or(validateAttached("policy", u.Policies), validateAttached("group", u.Groups), u.Trust.validate())
}

// references returns the names of the items of a kind that the user refers to.
func (u *User) references(kind itemKind) []string {
	switch {
	case kind == itemPolicy:
		return u.Policies.List()
	case kind == itemGroup:
		return u.Groups.List()
	case kind == itemProvider && u.IsRole():
		return []string{u.Trust.Provider}
	}
	return nil
}

// getUser finds a user, including a root user that has no row.
func getUser(rows pebble.Reader, id string) (u User, found bool, err error) {
	if found, err = getRow(rows, userKey(id), u.code); err == nil && !found && id == RootUser {
		return implicitRoot(), true, nil
	}
	return u, found, err
}

// putUser creates or replaces a user. A refusal writes nothing. A zero Epoch keeps the current one.
// If the user needs a new epoch, it gets the ID of the request, which is random.
func (m *Machine) putUser(u User, request layout.RequestID) (Result, error) {
	old, found, err := getUser(m.batch, u.ID)
	switch {
	case err != nil || u.Validate() != nil:
		return refuse(ErrInvalid), err
	case found && old.Restricted != u.Restricted:
		return refuse(ErrRestrictedFixed), nil
	}
	for _, kind := range []itemKind{itemPolicy, itemGroup, itemProvider} {
		if r, err := requireItems(m.batch, kind, u.references(kind)...); refused(r, err) {
			return r, err
		}
	}
	if found && u.IsRole() && !old.IsRole() {
		if key, err := keyOf(m.batch, u.ID); err != nil || key != "" {
			return refuseAbout(ErrRoleWithKeys, key), err
		}
	}
	u.Epoch = cmp.Or(u.Epoch, old.Epoch)
	if u.Epoch == old.Epoch && (!found || u.Trust != old.Trust) && m.meta.version() >= Version7 {
		u.Epoch = Epoch(request)
	}
	return Result{}, m.put(userKey(u.ID), u.code)
}

// registerRoot writes the row of the root user, which the rows of its keys need, unless it exists.
func (m *Machine) registerRoot(created time.Time) error {
	root := implicitRoot()
	root.Created = created
	_, err := m.create(userKey(RootUser), root.code, ErrUserExists)
	return err
}

func userKey(id string) []byte { return rowKey(rowUser, []byte(id)) }

type createUser struct {
	Request layout.RequestID
	User    User
}

func (*createUser) kind() commandKind { return kindCreateUser }
func (x *createUser) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.User.code(c)
}

func (x *createUser) apply(m *Machine) (Result, error) {
	return m.onceSince(tailVersion(x.User.hasTail()), x.Request, func() (Result, error) {
		if found, err := m.has(userKey(x.User.ID)); err != nil || found {
			return refuse(ErrUserExists), err
		}
		return m.putUser(x.User, x.Request)
	})
}

// tailVersion is the version that a user or key needs.
func tailVersion(hasTail bool) Version {
	if hasTail {
		return Version7
	}
	return Version1
}

// changeUser replaces a user that is still as the caller saw it.
type changeUser struct {
	Request layout.RequestID
	Was     [16]byte // digest of the row
	User    User
}

func (*changeUser) kind() commandKind { return kindChangeUser }
func (x *changeUser) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	x.User.code(c)
}

func (x *changeUser) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		old, found, err := getUser(m.batch, x.User.ID)
		if err != nil || !found {
			return refuse(ErrUserNotFound), err
		}
		if is, err := digest16(old.code); err != nil || is != x.Was {
			return refuse(ErrAccessChanged), err
		}
		return m.putUser(x.User, x.Request)
	})
}

type deleteUser struct {
	Request layout.RequestID
	ID      string
}

func (*deleteUser) kind() commandKind { return kindDeleteUser }
func (x *deleteUser) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.ID, maxNameSize)
}

func (x *deleteUser) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		var u User
		if found, err := m.get(userKey(x.ID), u.code); err != nil || !found {
			return refuse(ErrUserNotFound), err
		}
		if u.ID == RootUser && u.hasTail() {
			return refuse(ErrUserInUse), nil // root would still exist, with its revoked sessions valid again
		}
		used, err := m.userInUse(x.ID)
		if err != nil || used {
			return refuse(ErrUserInUse), err
		}
		if x.ID != RootUser { // root exists without a row, and keeps its quota
			err = errors.Join(m.deleteUserQuota(x.ID), m.revokeTargets(x.ID))
		}
		return Result{}, errors.Join(err, m.delete(userKey(x.ID)))
	})
}

// userInUse reports whether a key or a bucket is of the user. Users are deleted
// too rarely to keep an index for it.
func (m *Machine) userInUse(id string) (used bool, err error) {
	err = errors.Join(
		each(m.batch, rowAccess, (*AccessKey).code, func(k AccessKey) { used = used || k.User == id }),
		each(m.batch, rowBucket, (*Bucket).code, func(b Bucket) { used = used || b.Owner == id }),
	)
	return used, err
}

// CreateUser makes a user.
func (r *Catalog) CreateUser(ctx context.Context, u User) error {
	if err := u.Validate(); err != nil {
		return err
	}
	return r.doAbout(ctx, &createUser{Request: layout.NewRequestID(), User: u})
}

// ChangeUser replaces a user, or returns ErrAccessChanged if it no longer equals was. Set Epoch to
// NewEpoch() to revoke the user's sessions. A change of Trust always revokes them.
func (r *Catalog) ChangeUser(ctx context.Context, was, u User) error {
	if err := u.Validate(); err != nil {
		return err
	}
	digest, err := digest16(was.code)
	if err != nil {
		return err
	}
	return r.doAbout(ctx, &changeUser{Request: layout.NewRequestID(), Was: digest, User: u})
}

// User finds a user. It finds RootUser even if Users does not list it.
func (r *Catalog) User(ctx context.Context, id string) (User, error) {
	return query(ctx, r, func(rows pebble.Reader) (User, error) {
		u, found, err := getUser(rows, id)
		if err == nil && !found {
			err = ErrUserNotFound
		}
		return u, err
	})
}

// DeleteUser ends a user who has neither keys nor buckets.
func (r *Catalog) DeleteUser(ctx context.Context, id string) error {
	return r.do(ctx, &deleteUser{Request: layout.NewRequestID(), ID: id})
}

// Users returns all users by ID.
func (r *Catalog) Users(ctx context.Context) (users []User, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		return each(rows, rowUser, (*User).code, func(u User) { users = append(users, u) })
	})
	return users, err
}
