package access

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Principal holds an access key, its user and the user's policies, read from one snapshot of the registry. It is
// the identity against which a request is authorized. The caller must check Key.Disabled, Key.Expires and
// User.Disabled.
//
// A Principal is cached and shared, and must not be modified. KeyPrincipal, RootPrincipal and UserPrincipal
// usually return the same pointer for the same ID until a user, key, policy, group or provider changes. Their
// parameter f says how up to date the result must be.
type Principal struct {
	Key  *AccessKey // nil if the principal was looked up by user ID
	User User
	// Policies holds the policies of the user and its groups, sorted by name and without duplicates. Built-in
	// policies have no Document.
	Policies []NamedPolicy
}

var (
	keyPrincipal  = txn.CachedQuery[*Principal]{Table: txn.AccessTable, Absent: txn.ErrKeyNotFound, Load: loadKeyPrincipal}
	rootPrincipal = txn.CachedQuery[*Principal]{Table: txn.AccessTable, Absent: nil, Load: loadRootPrincipal}
	userPrincipal = txn.CachedQuery[*Principal]{Table: txn.AccessTable, Absent: txn.ErrUserNotFound, Load: loadUserPrincipal}
	providerRoles = txn.CachedQuery[*ProviderRoles]{Table: txn.AccessTable, Absent: txn.ErrProviderNotFound, Load: loadProviderRoles}
)

// KeyPrincipal reads a stored key with its user and policies, or returns ErrKeyNotFound.
func (r *Catalog) KeyPrincipal(ctx context.Context, keyID string, f txn.Freshness) (*Principal, error) {
	return keyPrincipal.Run(ctx, r.db, &r.keys, keyID, f)
}

// RootPrincipal is like KeyPrincipal, but for the root key that is set in the nodes' configuration, which need not
// be stored in the registry. Only ID, User and Disabled are set in the returned Key.
func (r *Catalog) RootPrincipal(ctx context.Context, keyID string, f txn.Freshness) (*Principal, error) {
	return rootPrincipal.Run(ctx, r.db, &r.rootKeys, keyID, f)
}

// UserPrincipal reads a user with its policies, or returns ErrUserNotFound. It always finds RootUser.
func (r *Catalog) UserPrincipal(ctx context.Context, userID string, f txn.Freshness) (*Principal, error) {
	return userPrincipal.Run(ctx, r.db, &r.users, userID, f)
}

func loadKeyPrincipal(rows pebble.Reader, id string) (*Principal, int, error) {
	var k AccessKey
	if err := txn.Find(rows, AccessKeyKey(id), k.Code, txn.ErrKeyNotFound); err != nil {
		return nil, 0, err
	}
	return loadPrincipal(rows, &k, k.User)
}

func loadRootPrincipal(rows pebble.Reader, id string) (*Principal, int, error) {
	var k AccessKey
	if _, err := txn.GetRow(rows, AccessKeyKey(id), k.Code); err != nil {
		return nil, 0, err
	}
	return loadPrincipal(rows, &AccessKey{ID: id, User: RootUser, Disabled: k.Disabled}, RootUser)
}

func loadUserPrincipal(rows pebble.Reader, id string) (*Principal, int, error) {
	return loadPrincipal(rows, nil, id)
}

func loadPrincipal(rows pebble.Reader, k *AccessKey, userID string) (p *Principal, bytes int, err error) {
	u, found, err := GetUser(rows, userID)
	if err != nil || !found {
		return nil, 0, cmp.Or(err, txn.ErrUserNotFound)
	}
	policies, err := policiesOf(rows, &u)
	if err != nil {
		return nil, 0, err
	}
	if k != nil {
		bytes = len(k.Sealed) + len(k.Scope) + len(k.Description)
	}
	for _, policy := range policies {
		bytes += len(policy.Name) + len(policy.Document)
	}
	return &Principal{Key: k, User: u, Policies: policies}, bytes + u.listBytes(), nil
}

func (u *User) listBytes() int {
	return len(u.Policies.encoded) + len(u.Groups.encoded) + len(u.Trust.Rules.encoded)
}

// policiesOf returns the policies of a user and its groups. It fails if a group or policy is missing, because
// ignoring a policy could drop a Deny statement.
func policiesOf(rows pebble.Reader, u *User) ([]NamedPolicy, error) {
	names := u.Policies
	for _, name := range u.Groups.List() {
		var g UserGroup
		if err := txn.Find(rows, ItemKey(ItemGroup, name), g.Code, txn.ErrUserGroupNotFound); err != nil {
			return nil, fmt.Errorf("group %q of user %q: %w", name, u.ID, err)
		}
		names = names.With(g.Policies.List()...)
	}
	var policies []NamedPolicy
	for _, name := range names.List() {
		p := NamedPolicy{Name: name}
		if !IsBuiltinPolicy(name) {
			if err := txn.Find(rows, ItemKey(ItemPolicy, name), p.Code, txn.ErrPolicyNotFound); err != nil {
				return nil, fmt.Errorf("policy %q of user %q: %w", name, u.ID, err)
			}
		}
		policies = append(policies, p)
	}
	return policies, nil
}

// ProviderRoles holds an OpenID Connect provider and its roles, read from one snapshot. A role is a User without
// access keys, which clients assume by presenting a token from the provider. Like a Principal, a ProviderRoles is
// shared and must not be modified.
type ProviderRoles struct {
	Provider Provider
	Roles    []User // sorted by ID; includes disabled roles

	// Others lists the other providers with the same issuer, sorted by name. In each element of the list, Others
	// is nil.
	Others []*ProviderRoles
}

// ProviderRoles returns the provider with exactly this issuer, or ErrProviderNotFound. If there are several, it
// returns the first by name, with the rest in Others.
func (r *Catalog) ProviderRoles(ctx context.Context, issuer string, f txn.Freshness) (*ProviderRoles, error) {
	return providerRoles.Run(ctx, r.db, &r.providers, issuer, f)
}

func loadProviderRoles(rows pebble.Reader, issuer string) (first *ProviderRoles, bytes int, err error) {
	byName := map[string]*ProviderRoles{}
	err = eachItem(rows, func(provider Provider) {
		if provider.Issuer != issuer {
			return
		}
		p := &ProviderRoles{Provider: provider}
		byName[provider.Name], bytes = p, bytes+len(issuer)+len(provider.JWKS)
		if first == nil {
			first = p
		} else {
			first.Others = append(first.Others, p)
		}
	})
	if err != nil {
		return nil, 0, err
	} else if first == nil {
		return nil, 0, txn.ErrProviderNotFound
	}
	err = txn.Each(rows, txn.RowUser, (*User).Code, func(u User) {
		if p := byName[u.Trust.Provider]; p != nil {
			p.Roles, bytes = append(p.Roles, u), bytes+txn.CacheEntryBytes+u.listBytes()
		}
	})
	return first, bytes, err
}
