package minioiam

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

// Plan is the result of a catch-up. Save Pending and Conflicts, call Apply, and then save Done.
type Plan struct {
	Pending, Done Record
	Conflicts     []string // the access that this merge withholds; the next one does not repeat them
	Losses        []Loss   // the access that cannot be imported; every merge repeats them

	Items []admin.ImportedItem // as for an import into an empty cluster

	service  *iam.Service
	from, to rows
}

// Apply writes the rows that differ. It disables users first, because after an interruption the next plan may no
// longer see the reason. If a row has changed since it was read, the error wraps metadata.ErrUnavailable.
func (p Plan) Apply(ctx context.Context) error {
	r := p.service.Registry
	users, keys := p.disabledUsers(), p.remainingKeys()
	for _, write := range []func() error{
		func() error { return putRows(ctx, p.from.users, users, r.CreateUser, r.ChangeUser) },
		func() error { return deleteRows(ctx, p.from.keys, keys, r.DeleteKey) },
		func() error { return putRows(ctx, p.from.policies, p.to.policies, r.CreatePolicy, r.ChangePolicy) },
		func() error { return putRows(ctx, p.from.groups, p.to.groups, r.CreateUserGroup, r.ChangeUserGroup) },
		func() error { return putRows(ctx, users, p.to.users, r.CreateUser, r.ChangeUser) },
		func() error { return putRows(ctx, keys, p.to.keys, p.createKey, r.ChangeKey) },
		func() error { return deleteRows(ctx, users, p.to.users, p.deleteUser) },
		func() error { return deleteRows(ctx, p.from.groups, p.to.groups, r.DeleteUserGroup) },
		func() error { return deleteRows(ctx, p.from.policies, p.to.policies, r.DeletePolicy) },
	} {
		err := write()
		if errors.Is(err, metadata.ErrAccessChanged) || errors.Is(err, metadata.ErrKeyChanged) {
			return fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// disabledUsers returns the current users, with those disabled that the plan disables.
func (p Plan) disabledUsers() map[string]metadata.User {
	users := maps.Clone(p.from.users)
	for id, u := range users {
		u.Disabled = u.Disabled || p.to.users[id].Disabled
		users[id] = u
	}
	return users
}

// remainingKeys returns the current keys that are not deleted. The registry cannot move a key to another user.
func (p Plan) remainingKeys() map[string]metadata.AccessKey {
	keys := maps.Clone(p.from.keys)
	maps.DeleteFunc(keys, func(id string, k metadata.AccessKey) bool { return p.to.keys[id].User != k.User })
	return keys
}

func (p Plan) createKey(ctx context.Context, k metadata.AccessKey) error {
	if k.User == iam.Root {
		if err := p.service.RegisterRoot(ctx); err != nil {
			return err
		}
	}
	return p.service.Registry.CreateKey(ctx, k)
}

// deleteUser leaves a user that something still refers to disabled, and without permissions.
func (p Plan) deleteUser(ctx context.Context, id string) error {
	if err := p.service.DeleteUser(ctx, id); !errors.Is(err, metadata.ErrUserInUse) {
		return err
	}
	return p.service.UpdateUser(ctx, id, func(u *metadata.User) error {
		u.Disabled, u.Policies, u.Groups = true, metadata.Names{}, metadata.Names{}
		return nil
	})
}

func putRows[T any](ctx context.Context, from, to map[string]T, create func(context.Context, T) error, change func(context.Context, T, T) error) (err error) {
	for name, row := range sorted(to) {
		if was, exists := from[name]; !exists {
			err = create(ctx, row)
		} else if !reflect.DeepEqual(was, row) {
			err = change(ctx, was, row)
		}
		if err != nil {
			return fmt.Errorf("write %q: %w", name, err)
		}
	}
	return nil
}

func deleteRows[T any](ctx context.Context, from, to map[string]T, remove func(context.Context, string) error) error {
	for name := range sorted(from) {
		if _, stays := to[name]; stays {
			continue
		}
		if err := remove(ctx, name); err != nil {
			return fmt.Errorf("delete %q: %w", name, err)
		}
	}
	return nil
}
