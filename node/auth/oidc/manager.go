package oidc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

// Registry is the part of the registry that stores providers and roles.
type Registry interface {
	Require(v metadata.Version) error

	Provider(ctx context.Context, name string) (metadata.Provider, error)
	Providers(ctx context.Context) ([]metadata.Provider, error)
	CreateProvider(ctx context.Context, p metadata.Provider) error
	ChangeProvider(ctx context.Context, was, p metadata.Provider) error
	DeleteProvider(ctx context.Context, name string) error
	ProviderRoles(ctx context.Context, issuer string, f metadata.Freshness) (*metadata.ProviderRoles, error)

	User(ctx context.Context, id string) (metadata.User, error)
	Users(ctx context.Context) ([]metadata.User, error)
	CreateUser(ctx context.Context, u metadata.User) error
	ChangeUser(ctx context.Context, was, u metadata.User) error
	DeleteUser(ctx context.Context, id string) error
}

// Manager changes providers and roles. Its errors for bad input are those of package iam.
type Manager struct{ Registry Registry }

// ErrRoleNotFound reports a name that is not that of a role.
var ErrRoleNotFound = errors.New("no such role")

// Outcome says what a put did.
type Outcome int

// The outcomes of a put.
const (
	Unchanged Outcome = iota
	Created
	Updated
	UpdatedAndRevoked // existing sessions no longer work
)

// PutProvider creates a provider or replaces all its settings.
func (m Manager) PutProvider(ctx context.Context, settings metadata.Provider) (Outcome, error) {
	p, err := BuildProvider(settings)
	if err != nil {
		return Unchanged, err
	}
	outcome, err := m.put(func() (Outcome, error) {
		switch old, err := m.Registry.Provider(ctx, p.Name); {
		case errors.Is(err, metadata.ErrProviderNotFound):
			return Created, m.Registry.CreateProvider(ctx, p)
		case err != nil || old.Equal(&p):
			return Unchanged, err
		default:
			return UpdatedAndRevoked, m.Registry.ChangeProvider(ctx, old, p)
		}
	})
	if errors.Is(err, metadata.ErrIssuerTaken) {
		err = fmt.Errorf("%w; to share an issuer, each provider needs its own jwks, jwks_url or internal_url, and the upgrade must be finished (see partctl upgrade status)", err)
	}
	return outcome, err
}

// DeleteProvider deletes a provider that no role trusts, so that it has no sessions.
func (m Manager) DeleteProvider(ctx context.Context, name string) error {
	if err := m.Registry.Require(metadata.Version7); err != nil {
		return err
	}
	err := m.Registry.DeleteProvider(ctx, name)
	if errors.Is(err, metadata.ErrProviderInUse) {
		return fmt.Errorf("%w; delete the roles that trust it first", err)
	}
	return err
}

// PutRole creates a role or replaces all its settings. A disabled role stays disabled.
func (m Manager) PutRole(ctx context.Context, spec RoleSpec) (Outcome, error) {
	role, err := BuildRole(spec)
	if err != nil {
		return Unchanged, err
	}
	return m.put(func() (Outcome, error) {
		old, err := m.Registry.User(ctx, role.ID)
		next := old
		next.Policies, next.Groups, next.Trust = role.Policies, role.Groups, role.Trust
		switch {
		case errors.Is(err, metadata.ErrUserNotFound):
			return Created, m.Registry.CreateUser(ctx, role)
		case err != nil || next == old:
			return Unchanged, err
		case !old.IsRole():
			return Unchanged, iam.RefusedError(fmt.Sprintf("the user %s exists and is not a role; choose another name", role.ID))
		case next.Trust != old.Trust:
			return UpdatedAndRevoked, m.Registry.ChangeUser(ctx, old, next)
		default:
			return Updated, m.Registry.ChangeUser(ctx, old, next)
		}
	})
}

// put repeats a read and a write until no other write came between them. Each repeat means that
// another write succeeded, and the context of the attempts ends the loop.
func (m Manager) put(attempt func() (Outcome, error)) (Outcome, error) {
	if err := m.Registry.Require(metadata.Version7); err != nil {
		return Unchanged, err
	}
	for {
		switch outcome, err := attempt(); {
		case err == nil:
			return outcome, nil
		case !errors.Is(err, metadata.ErrAccessChanged) && !errors.Is(err, metadata.ErrProviderExists) && !errors.Is(err, metadata.ErrUserExists):
			return Unchanged, err
		}
	}
}

// Roles returns all roles, by name.
func (m Manager) Roles(ctx context.Context) ([]metadata.User, error) {
	users, err := m.Registry.Users(ctx)
	return slices.DeleteFunc(users, func(u metadata.User) bool { return !u.IsRole() }), err
}

// Role returns the role with a name or user ID.
func (m Manager) Role(ctx context.Context, name string) (metadata.User, error) {
	id := name
	if !iam.IsUserID(name) {
		id = iam.UserPrefix + name
	}
	role, err := m.Registry.User(ctx, id)
	if errors.Is(err, metadata.ErrUserNotFound) || err == nil && !role.IsRole() {
		return metadata.User{}, fmt.Errorf("%w: %.100q", ErrRoleNotFound, name)
	}
	return role, err
}

// DeleteRole deletes a role, which revokes its sessions.
func (m Manager) DeleteRole(ctx context.Context, name string) error {
	role, err := m.Role(ctx, name)
	if err != nil {
		return err
	}
	return m.Registry.DeleteUser(ctx, role.ID)
}
