package iam

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

// UserSpec describes a new user.
type UserSpec struct {
	ID   string // default: random, or usr-NAME for a restricted user, which can have no other
	Name string

	Restricted       bool // implied by Policies and Groups
	Policies, Groups []string
}

// BuildUser validates spec and returns the row of the user. The registry assigns its epoch.
func BuildUser(spec UserSpec) (metadata.User, error) {
	u := metadata.User{
		ID: spec.ID, Name: spec.Name, Created: time.Now(),
		Restricted: spec.Restricted || len(spec.Policies) > 0 || len(spec.Groups) > 0,
		Policies:   metadata.NewNames(spec.Policies...), Groups: metadata.NewNames(spec.Groups...),
	}
	var err error
	switch {
	case u.Restricted:
		u.ID = UserPrefix + u.Name
		err = cmp.Or(checkRestrictedName(u.Name, spec.ID), checkNames("policy", u.Policies), checkNames("group", u.Groups))
	case u.ID == Root:
		err = metadata.ErrUserExists
	case u.ID == "":
		u.ID = UserPrefix + hex.EncodeToString(randomBytes(8))
	case !IsUserID(u.ID) || strings.ContainsFunc(u.ID, func(r rune) bool { return r <= ' ' || r > '~' }):
		err = invalid("a user ID must start with usr- and contain only ASCII characters other than spaces")
	}
	if err != nil {
		return metadata.User{}, err
	}
	return u, nil
}

// checkRestrictedName keeps aws:username unique: for other users, its value is the ID.
func checkRestrictedName(name, givenID string) error {
	if err := CheckName("user", name); err != nil {
		return err
	}
	switch id := UserPrefix + name; {
	case IsUserID(name):
		return invalid("the name of a restricted user cannot start with %s", UserPrefix)
	case id == Root:
		return invalid("the name %q is reserved for the root user", name)
	case givenID != "" && givenID != id:
		return invalid("the ID of the restricted user %q is always %s; leave out the ID", name, id)
	}
	return nil
}

// Users returns all users except Root.
func (s *Service) Users(ctx context.Context) ([]metadata.User, error) {
	users, err := s.Registry.Users(ctx)
	return slices.DeleteFunc(users, func(u metadata.User) bool { return u.ID == Root }), err
}

// User finds a user, including Root.
func (s *Service) User(ctx context.Context, id string) (metadata.User, error) {
	return s.Registry.User(ctx, id)
}

// CreateUser creates a user that is not restricted. An empty id is replaced by a random one.
func (s *Service) CreateUser(ctx context.Context, id, name string) (metadata.User, error) {
	return s.AddUser(ctx, UserSpec{ID: id, Name: name})
}

// AddUser creates a user.
func (s *Service) AddUser(ctx context.Context, spec UserSpec) (metadata.User, error) {
	u, err := BuildUser(spec)
	if err != nil {
		return u, err
	}
	return u, s.Registry.CreateUser(ctx, u)
}

// UpdateUser applies change to the current row of a user. It calls change again if another request
// changed the row in the meantime.
func (s *Service) UpdateUser(ctx context.Context, id string, change func(*metadata.User) error) error {
	for {
		was, err := s.Registry.User(ctx, id)
		if err != nil {
			return err
		}
		u := was
		if err := change(&u); err != nil || u == was {
			return err
		}
		if err := s.Registry.ChangeUser(ctx, was, u); !errors.Is(err, metadata.ErrAccessChanged) {
			return err
		}
	}
}

// SetUser disables or enables a user, and with it all its keys and sessions.
func (s *Service) SetUser(ctx context.Context, id string, disabled bool) error {
	if id == Root && disabled {
		return refused(`the root user cannot be disabled; disable one of its keys with "partctl key disable"`)
	}
	return s.UpdateUser(ctx, id, func(u *metadata.User) error {
		u.Disabled = disabled
		return nil
	})
}

// RevokeSessions permanently ends all sessions that a user has now. Its keys keep working.
func (s *Service) RevokeSessions(ctx context.Context, id string) error {
	return s.UpdateUser(ctx, id, func(u *metadata.User) error {
		u.Epoch = metadata.NewEpoch()
		return nil
	})
}

// DeleteUser deletes a user. The registry refuses that while the user is in use.
func (s *Service) DeleteUser(ctx context.Context, id string) error {
	if id == Root {
		return RefusedError("the root user cannot be deleted")
	}
	return s.Registry.DeleteUser(ctx, id)
}
