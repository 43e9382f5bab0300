package access

import (
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// UserGroup is a named group of users. Its policies apply to every user that lists the group in User.Groups.
type UserGroup struct {
	Name     string
	Policies Names
	Created  time.Time
}

func (g *UserGroup) ItemID() (ItemKind, string) { return ItemGroup, g.Name }
func (g *UserGroup) Code(c *codec.Coder) {
	c.String(&g.Name, MaxAccessNameSize)
	g.Policies.Code(c)
	c.Time(&g.Created)
}

// Validate returns an InvalidAccessError if the registry cannot store the group.
func (g *UserGroup) Validate() error {
	if err := validateName("group", g.Name); err != nil {
		return err
	}
	return validateAttached("policy", g.Policies)
}

func (g *UserGroup) check(rows pebble.Reader, _ txn.Version) (txn.Result, error) {
	return requireItems(rows, ItemPolicy, g.Policies.List()...)
}

// CreateUserGroup creates a user group.
func (r *Catalog) CreateUserGroup(ctx context.Context, g UserGroup) error {
	return r.createItem(ctx, &g)
}

// ChangeUserGroup replaces a user group with g. It returns ErrAccessChanged if the stored group differs from
// expected.
func (r *Catalog) ChangeUserGroup(ctx context.Context, expected, g UserGroup) error {
	return r.changeItem(ctx, &expected, &g)
}

// DeleteUserGroup deletes a user group that is not in use.
func (r *Catalog) DeleteUserGroup(ctx context.Context, name string) error {
	return r.deleteItem(ctx, ItemGroup, name)
}

// UserGroup finds a stored user group.
func (r *Catalog) UserGroup(ctx context.Context, name string) (UserGroup, error) {
	return findItem[UserGroup](ctx, r, name)
}

// UserGroups returns all stored user groups, sorted by name.
func (r *Catalog) UserGroups(ctx context.Context) ([]UserGroup, error) {
	return listItems[UserGroup](ctx, r)
}
