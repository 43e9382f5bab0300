package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// Users lists the users of the client API.
func (o *Operator) Users(ctx context.Context) (list []admin.User, err error) {
	users, err := o.IAM.Users(ctx)
	return describeAll(users, describeUser), err
}

func describeUser(u metadata.User) admin.User {
	return admin.User{ID: u.ID, Name: u.Name, Created: u.Created, Restricted: u.Restricted, Disabled: u.Disabled}
}

// CreateUser creates a user. If the ID is empty, the service chooses one.
func (o *Operator) CreateUser(ctx context.Context, id, name string) (admin.User, error) {
	u, err := o.IAM.CreateUser(ctx, id, name)
	return describeUser(u), FromIAM(err)
}

// DeleteUser deletes a user. If the user has keys or buckets, the error wraps metadata.ErrUserInUse.
func (o *Operator) DeleteUser(ctx context.Context, id string) error {
	return FromIAM(o.IAM.DeleteUser(ctx, id))
}

// Keys lists the access keys of all users.
func (o *Operator) Keys(ctx context.Context) (list []admin.Key, err error) {
	keys, err := o.IAM.Keys(ctx)
	if err != nil {
		return nil, err
	}
	users, err := o.IAM.Users(ctx)
	disabled := map[string]bool{}
	for _, u := range users {
		disabled[u.ID] = u.Disabled
	}
	return describeAll(keys, func(k metadata.AccessKey) admin.Key { return o.describeKey(k, disabled[k.User]) }), err
}

// describeNewKey does not fail, because the key exists and its secret is shown only once.
func (o *Operator) describeNewKey(ctx context.Context, k metadata.AccessKey, secret string) admin.NewKey {
	u, _ := o.IAM.User(ctx, k.User)
	return admin.NewKey{Key: o.describeKey(k, u.Disabled), Secret: secret}
}

func (o *Operator) describeKey(k metadata.AccessKey, userDisabled bool) admin.Key {
	if k.Configured() {
		return admin.Key{ID: k.ID, User: k.User, Disabled: k.Disabled, Configured: true}
	}
	now, err := o.IAM.Now()
	one, several := summarizeScope(k.Scope)
	return admin.Key{
		ID: k.ID, User: k.User, Disabled: k.Disabled, UserDisabled: userDisabled, Created: k.Created, Stale: !o.Ring.SealedByFirst(k.Sealed),
		Scope: admin.Document(k.Scope), BucketScope: one, BucketScopes: several, Description: k.Description,
		Expires: k.Expires, Expired: err == nil && !k.Expires.IsZero() && !now.Before(k.Expires),
	}
}

// CreateKey creates an access key for a user. The secret is returned only this once.
func (o *Operator) CreateKey(ctx context.Context, user string) (admin.NewKey, error) {
	k, secret, err := o.IAM.CreateKey(ctx, user)
	if err != nil {
		return admin.NewKey{}, FromIAM(err)
	}
	return o.describeNewKey(ctx, k, secret), nil
}

// SetKey disables or enables an access key.
func (o *Operator) SetKey(ctx context.Context, id string, disabled bool) error {
	return FromIAM(o.IAM.SetKey(ctx, id, disabled))
}

// DeleteKey deletes an access key permanently.
func (o *Operator) DeleteKey(ctx context.Context, id string) error {
	return FromIAM(o.IAM.DeleteKey(ctx, id))
}

// ResealKeys re-encrypts every key that is not encrypted with the node's first key-encryption key, and returns
// how many there were.
func (o *Operator) ResealKeys(ctx context.Context) (int, error) {
	n, err := o.IAM.ResealKeys(ctx)
	return n, FromIAM(err)
}

// FromIAM converts an error of package iam to the error of the admin API.
func FromIAM(err error) error {
	switch {
	case errors.As(err, new(iam.RefusedError)):
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	case errors.As(err, new(iam.InvalidError)):
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	return err
}

var keyAccess = map[admin.KeyAccess]iam.Access{
	admin.ReadWrite: iam.ReadWrite, admin.ReadOnly: iam.ReadOnly, admin.WriteOnly: iam.WriteOnly, admin.ReplicationAccess: iam.Replication,
}

// AddKey creates or imports an access key. An imported secret is not returned.
func (o *Operator) AddKey(ctx context.Context, r admin.KeyRequest) (admin.NewKey, error) {
	access, known := keyAccess[cmp.Or(r.Access, admin.ReadWrite)]
	if !known {
		return admin.NewKey{}, fmt.Errorf("%w: access must be %s, %s, %s or %s", admin.ErrInvalid, admin.ReadWrite, admin.ReadOnly, admin.WriteOnly, admin.ReplicationAccess)
	}
	if r.Access != "" && r.Bucket == "" {
		return admin.NewKey{}, fmt.Errorf("%w: access requires a bucket", admin.ErrInvalid)
	}
	spec := iam.KeySpec{
		User: r.User, ID: r.ID, Secret: r.Secret, Bucket: r.Bucket, Prefix: r.Prefix, Access: access,
		Expires: r.Expires, Description: r.Description,
	}
	if r.MoreBuckets != nil {
		spec.MoreBuckets = *r.MoreBuckets
	}
	if r.Scope != "" {
		spec.Scope = []byte(r.Scope)
	}
	k, secret, err := o.IAM.AddKey(ctx, spec)
	if err != nil {
		return admin.NewKey{}, FromIAM(err)
	}
	if r.Secret != "" {
		secret = ""
	}
	made := o.describeNewKey(ctx, k, secret)
	missing := o.missingGrantsOf(ctx, k)
	warnings := append(spec.Warnings(), describeAll(missing, admin.MissingGrant.Warning)...)
	for _, scope := range *cmp.Or(made.BucketScopes, &[]admin.BucketScope{made.BucketScope}) {
		in := made.Key
		in.BucketScope = scope
		warnings = append(warnings, o.tryKey(ctx, in, missing)...)
	}
	if len(warnings) > 0 {
		made.Warnings = &warnings
	}
	return made, nil
}

// tryKey warns if a new key cannot use its bucket. That is no error, because the bucket or the
// user's permissions can be created later.
func (o *Operator) tryKey(ctx context.Context, k admin.Key, reported []admin.MissingGrant) (warnings []string) {
	if k.Bucket == "" {
		return nil
	}
	q := admin.Question{Key: k.ID, Action: "s3:PutObject", Bucket: k.Bucket, Object: k.Prefix + "a"}
	if k.Access == admin.ReadOnly || k.Access == admin.ReplicationAccess {
		q.Action = "s3:GetObject"
	}
	switch x, err := o.Explain(ctx, q); {
	case errors.Is(err, metadata.ErrBucketNotFound):
		return []string{fmt.Sprintf("the bucket %s does not exist yet; to create it, run: partctl bucket create %[1]s", k.Bucket)}
	case err == nil && x.Decided.Layer == string(object.LayerKMSKey):
		if slices.ContainsFunc(reported, func(g admin.MissingGrant) bool { return g.Bucket == k.Bucket }) {
			return nil
		}
		return []string{x.Reason + `; see "partctl kms list"`}
	case err == nil && !x.Allowed && x.Decided.Layer == string(object.LayerDefault):
		return []string{fmt.Sprintf("a scope only limits a key, and user %s may lack permissions in the bucket %s; check with: partctl policy explain --key %s %s %[2]s/OBJECT",
			k.User, k.Bucket, k.ID, q.Action)}
	}
	return nil
}

// summarizeScope returns the buckets, prefix and access that generate a scope, if any do. Clients
// that know only the first result show the others as a custom scope.
func summarizeScope(scope []byte) (one admin.BucketScope, several *[]admin.BucketScope) {
	spec, ok := iam.SummarizeAnyScope(scope)
	if !ok {
		return one, nil
	}
	all := describeAll(append([]string{spec.Bucket}, spec.MoreBuckets...), func(bucket string) admin.BucketScope {
		return admin.BucketScope{Bucket: bucket, Prefix: spec.Prefix, Access: nameOf(keyAccess, spec.Access)}
	})
	if len(all) == 1 && spec.Access != iam.Replication {
		return all[0], nil
	}
	return one, &all
}

// AddUser creates a user.
func (o *Operator) AddUser(ctx context.Context, r admin.UserRequest) (admin.User, error) {
	u, err := o.IAM.AddUser(ctx, iam.UserSpec{ID: r.ID, Name: r.Name, Restricted: r.Restricted, Policies: r.Policies, Groups: r.Groups})
	return describeUser(u), FromIAM(err)
}

// User describes a user, who may be the root user.
func (o *Operator) User(ctx context.Context, id string) (admin.UserDetails, error) {
	u, err := o.IAM.User(ctx, id)
	if err != nil {
		return admin.UserDetails{}, FromIAM(err)
	}
	details := admin.UserDetails{User: describeUser(u), Policies: u.Policies.List()}
	for _, name := range slices.Sorted(slices.Values(u.Groups.List())) {
		switch g, err := o.Registry.UserGroup(ctx, name); {
		case err == nil:
			details.Groups = append(details.Groups, admin.UserGroup{Name: g.Name, Policies: g.Policies.List()})
		case !errors.Is(err, metadata.ErrUserGroupNotFound):
			return details, err
		}
	}
	keys, err := o.IAM.KeysOf(ctx, id)
	for _, k := range keys {
		details.Keys = append(details.Keys, o.describeKey(k, u.Disabled))
	}
	return details, err
}

// SetUser disables or enables a user.
func (o *Operator) SetUser(ctx context.Context, id string, disabled bool) error {
	return FromIAM(o.IAM.SetUser(ctx, id, disabled))
}

// RevokeSessions invalidates all temporary credentials of a user.
func (o *Operator) RevokeSessions(ctx context.Context, id string) error {
	return FromIAM(o.IAM.RevokeSessions(ctx, id))
}

// Policies lists all policies, including the built-in ones.
func (o *Operator) Policies(ctx context.Context) (list []admin.Policy, err error) {
	policies, err := o.IAM.Policies(ctx)
	return describeAll(policies, describePolicy), err
}

func describePolicy(p iam.Policy) admin.Policy {
	return admin.Policy{Name: p.Name, BuiltIn: p.BuiltIn, Users: p.Users, Groups: p.Groups, Document: admin.Document(p.Document)}
}

// Policy returns one policy with its document.
func (o *Operator) Policy(ctx context.Context, name string) (admin.Policy, error) {
	p, err := o.IAM.Policy(ctx, name)
	return describePolicy(p), FromIAM(err)
}

// PutPolicy creates or replaces a policy. The warnings describe likely mistakes in it.
func (o *Operator) PutPolicy(ctx context.Context, name string, document admin.Document) ([]string, error) {
	warnings, err := o.IAM.PutPolicy(ctx, name, []byte(document))
	return warnings, FromIAM(err)
}

// DeletePolicy deletes a policy that is not attached.
func (o *Operator) DeletePolicy(ctx context.Context, name string) error {
	err := o.IAM.DeletePolicy(ctx, name)
	if errors.Is(err, metadata.ErrPolicyInUse) {
		return fmt.Errorf(`%w; detach it first ("partctl policy list" shows where it is attached)`, err)
	}
	return FromIAM(err)
}

// AttachPolicy gives a policy to a user or a group.
func (o *Operator) AttachPolicy(ctx context.Context, a admin.Attachment) error {
	return FromIAM(o.IAM.AttachPolicy(ctx, a.Policy, iam.Target{User: a.User, Group: a.Group}))
}

// DetachPolicy takes a policy from a user or a group.
func (o *Operator) DetachPolicy(ctx context.Context, a admin.Attachment) error {
	return FromIAM(o.IAM.DetachPolicy(ctx, a.Policy, iam.Target{User: a.User, Group: a.Group}))
}

// UserGroups lists all groups with their members.
func (o *Operator) UserGroups(ctx context.Context) (list []admin.UserGroup, err error) {
	groups, err := o.IAM.Groups(ctx)
	for _, g := range groups {
		list = append(list, admin.UserGroup{Name: g.Name, Policies: g.Policies, Members: g.Members})
	}
	return list, err
}

// CreateUserGroup creates a group without members.
func (o *Operator) CreateUserGroup(ctx context.Context, name string, policies []string) error {
	return FromIAM(o.IAM.CreateGroup(ctx, name, policies))
}

// DeleteUserGroup deletes a group that has no members.
func (o *Operator) DeleteUserGroup(ctx context.Context, name string) error {
	err := o.IAM.DeleteGroup(ctx, name)
	if errors.Is(err, metadata.ErrUserGroupInUse) {
		return fmt.Errorf(`%w; remove them first ("partctl group list" shows them)`, err)
	}
	return FromIAM(err)
}

// AddToUserGroup adds a user to a group.
func (o *Operator) AddToUserGroup(ctx context.Context, m admin.Membership) error {
	return FromIAM(o.IAM.AddToGroup(ctx, m.Group, m.User))
}

// RemoveFromUserGroup removes a user from a group.
func (o *Operator) RemoveFromUserGroup(ctx context.Context, m admin.Membership) error {
	return FromIAM(o.IAM.RemoveFromGroup(ctx, m.Group, m.User))
}
