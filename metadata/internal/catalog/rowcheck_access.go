package catalog

import (
	"bytes"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// accessCheck is what rowCheck remembers of items and users. Items sort before users, and users before keys.
type accessCheck struct {
	items   map[string]bool // by row key
	issuers map[string]bool
	groups  []UserGroup // they sort before their policies, and so are checked last
	targets []Target    // they sort before their users
	roles   map[string]bool
}

func (k *rowCheck) item(key, value []byte) error {
	if len(key) == 0 || itemKinds[itemKind(key[0])].empty == nil {
		return fmt.Errorf("%w: unknown kind of access item", codec.ErrMalformed)
	}
	kind := itemKinds[itemKind(key[0])]
	it := kind.empty()
	if err := codec.Decode(value, it.code); err != nil {
		return err
	}
	_, name := it.id()
	if !bytes.Equal(itemKey(it.id())[1:], key) {
		k.problem("%s %q is stored under a different name", kind.noun, name)
	}
	if err := it.Validate(); err != nil {
		k.problem("%s %q is invalid: %v", kind.noun, name, err)
	}
	k.access.items[string(rowKey(rowItem, key))] = true
	switch it := it.(type) {
	case *UserGroup:
		k.access.groups = append(k.access.groups, *it)
	case *Target:
		k.access.targets = append(k.access.targets, *it)
	case *Provider:
		if k.access.issuers[it.Issuer] {
			k.problem("provider %q has the same issuer as another provider", name)
		}
		k.access.issuers[it.Issuer] = true
	}
	return nil
}

func (k *rowCheck) user(u *User) {
	if err := u.Validate(); err != nil {
		k.problem("user %q is invalid: %v", u.ID, err)
	}
	if u.IsRole() {
		k.access.roles[u.ID] = true
	}
	for _, kind := range []itemKind{itemPolicy, itemGroup, itemProvider} {
		k.references("user "+u.ID, kind, u.references(kind))
	}
}

func (k *rowCheck) grants() {
	for _, t := range k.access.targets {
		for _, user := range t.Users {
			if user != RootUser && !k.users[user] {
				k.problem("target %s is granted to user %q, which does not exist", t.Name, user)
			}
		}
	}
}

func (k *rowCheck) references(from string, kind itemKind, names []string) {
	for _, name := range names {
		if builtin := kind == itemPolicy && IsBuiltinPolicy(name); !builtin && !k.access.items[string(itemKey(kind, name))] {
			k.problem("%s refers to %s %q, which does not exist", from, itemKinds[kind].noun, name)
		}
	}
}
