package verify

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value.

// accessCheck is the state with which a rowCheck verifies references between users, access keys and items. An item
// is a named policy, a user group, an OIDC provider or a target. A target is an external server for notifications,
// replication or migration. The rows of items come first, then those of users, and then those of access keys.
type accessCheck struct {
	items     map[string]bool // the row keys of all items
	providers []*access.Provider
	// checked after the last row, because a group's row comes before those of the policies that it references
	groups  []access.UserGroup
	targets []access.Target // checked after the last row, because a target's row comes before those of the users that may use it
	kmsKeys []access.KMSKey // likewise
	roles   map[string]bool
}

func (k *rowCheck) item(key, value []byte) error {
	if len(key) == 0 || access.ItemKinds[access.ItemKind(key[0])].Empty == nil {
		return fmt.Errorf("%w: unknown kind of access item", codec.ErrMalformed)
	}
	kind := access.ItemKinds[access.ItemKind(key[0])]
	it := kind.Empty()
	if err := codec.Decode(value, it.Code); err != nil {
		return err
	}
	_, name := it.ItemID()
	if !bytes.Equal(access.ItemKey(it.ItemID())[1:], key) {
		k.problem("%s %q is stored under a different name", kind.Noun, name)
	}
	if err := it.Validate(); err != nil {
		k.problem("%s %q is invalid: %v", kind.Noun, name, err)
	}
	k.access.items[string(txn.RowKey(txn.RowItem, key))] = true
	switch it := it.(type) {
	case *access.UserGroup:
		k.access.groups = append(k.access.groups, *it)
	case *access.Target:
		k.access.targets = append(k.access.targets, *it)
	case *access.KMSKey:
		k.access.kmsKeys = append(k.access.kmsKeys, *it)
	case *access.Provider:
		if slices.ContainsFunc(k.access.providers, it.Conflicts) {
			k.problem("provider %q has the same issuer and keys as another provider", name)
		}
		k.access.providers = append(k.access.providers, it)
	}
	return nil
}

func (k *rowCheck) user(u *access.User) {
	if err := u.Validate(); err != nil {
		k.problem("user %q is invalid: %v", u.ID, err)
	}
	if u.IsRole() {
		k.access.roles[u.ID] = true
	}
	for _, kind := range []access.ItemKind{access.ItemPolicy, access.ItemGroup, access.ItemProvider} {
		k.references("user "+u.ID, kind, u.References(kind))
	}
}

func (k *rowCheck) grants() {
	check := func(noun, name string, users []string) {
		for _, user := range users {
			if user != access.RootUser && !k.users[user] {
				k.problem("%s %s is granted to user %q, which does not exist", noun, name, user)
			}
		}
	}
	for _, t := range k.access.targets {
		check("target", t.Name, t.Users)
	}
	for _, key := range k.access.kmsKeys {
		check("KMS key", key.Name, key.Users)
	}
}

func (k *rowCheck) references(from string, kind access.ItemKind, names []string) {
	for _, name := range names {
		if builtin := kind == access.ItemPolicy && access.IsBuiltinPolicy(name); !builtin && !k.access.items[string(access.ItemKey(kind, name))] {
			k.problem("%s refers to %s %q, which does not exist", from, access.ItemKinds[kind].Noun, name)
		}
	}
}

// provisionRecord checks a row that belongs to provisioning, which creates buckets, users and other resources from
// a file. The row records which revision of that file was last applied to one resource. The row stays when the
// resource is deleted, so the resource need not exist.
func (k *rowCheck) provisionRecord(key, value []byte) error {
	if len(key) < 2 {
		return codec.ErrMalformed
	}
	if it, _ := objects.EmptyItem((access.ProvisionID{Kind: access.ProvisionKind(key[0])})); it == nil {
		return codec.ErrMalformed
	}
	return codec.Decode(value, access.CodeRevision(new(uint64)))
}
