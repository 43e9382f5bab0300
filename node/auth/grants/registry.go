// Package grants makes a grant end with its user. Policies and ACLs name users by IDs that a later user can get again,
// so each such name is replaced by one that no user can have.
//
// Invariants:
//
//   - The grants end before the user is deleted, so an interruption never leaves one behind.
//   - A name that restricts its user, as in a Deny, stays. No rewrite gives anyone more access.
//   - A document is replaced only if it has not changed since it was read.
//   - A grant that is made from cluster version 12 on, to a user that does not exist yet, waits for that user.
package grants

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// Registry is the registry, with methods that end grants as they delete and create users.
type Registry struct{ *metadata.Raft }

// DeleteUser ends the grants to a user, and deletes it. A user that is in use keeps its grants.
func (r Registry) DeleteUser(ctx context.Context, id string) error {
	if err := (ender{r.Raft}).beforeDelete(ctx, id); err != nil {
		return err
	}
	return r.Raft.DeleteUser(ctx, id)
}

// CreateUser creates a user. It first ends the grants that an earlier user with its ID may have left.
func (r Registry) CreateUser(ctx context.Context, u metadata.User) error {
	if err := (ender{r.Raft}).beforeCreate(ctx, u.ID); err != nil {
		return err
	}
	return r.Raft.CreateUser(ctx, u)
}

// Provision writes an item, and treats a new user as CreateUser does.
func (r Registry) Provision(ctx context.Context, was metadata.Provisioned, revision uint64, it metadata.ProvisionItem) error {
	if u, ok := it.(*metadata.User); ok && was.Item == nil {
		if err := (ender{r.Raft}).beforeCreate(ctx, u.ID); err != nil {
			return err
		}
	}
	return r.Raft.Provision(ctx, was, revision, it)
}
