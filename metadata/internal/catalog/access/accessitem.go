package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// These are the limits on users, keys, policies, user groups and OpenID Connect (OIDC) providers. Sizes are in
// bytes.
const (
	MaxAccessNameSize  = 128      // name of a policy, user group or provider
	MaxNames           = 100      // policies attached to a user or group, and groups that a user is in
	MaxAttached        = 10       // replaces MaxNames as the limit while the cluster version is below 9
	MaxPolicySize      = 20 << 10 // a named policy, or the policy that limits an access key
	MaxDescriptionSize = 1024     // description of an access key
	MaxTrustRules      = 32       // rules that say which OIDC tokens may assume a role
	MaxTrustClaims     = 16       // claims in one such rule
	MaxTrustRuleSize   = 2048     // total size of the claim names and patterns in one such rule
	MaxProviderValues  = 16       // audiences, claims or scopes of a provider
	MaxProviderText    = 2048     // an issuer, audience, claim name or file name
	MaxProviderKeys    = 128 << 10
)

// ItemKind identifies the type of an Item. Each item is stored in one row, a key-value pair of the state machine.
// The kind is the second byte of the row's key, so the values must not change.
type ItemKind uint8

const (
	ItemGroup    ItemKind = 'g'
	ItemKMSKey   ItemKind = 'm'
	ItemProvider ItemKind = 'o'
	ItemPolicy   ItemKind = 'p'
	ItemTarget   ItemKind = 't'
)

// Item is a named policy, a user group, an OIDC provider, a notification or replication target, or a KMS key.
// They share the commands in this file, except that a KMS key is deleted with objects.DeleteKMSKey.
type Item interface {
	ItemID() (ItemKind, string)
	Code(*codec.Coder)
	// Validate performs the checks that need no other rows.
	Validate() error
	// check returns a rejection if the item conflicts with other rows.
	check(pebble.Reader, txn.Version) (txn.Result, error)
}

var ItemKinds = map[ItemKind]struct {
	Noun                  string
	Empty                 func() Item
	absent, exists, inUse error
}{
	ItemGroup:    {"group", func() Item { return &UserGroup{} }, txn.ErrUserGroupNotFound, txn.ErrUserGroupExists, txn.ErrUserGroupInUse},
	ItemProvider: {"provider", func() Item { return &Provider{} }, txn.ErrProviderNotFound, txn.ErrProviderExists, txn.ErrProviderInUse},
	ItemPolicy:   {"policy", func() Item { return &NamedPolicy{} }, txn.ErrPolicyNotFound, txn.ErrPolicyExists, txn.ErrPolicyInUse},
	ItemTarget:   {"target", func() Item { return &Target{} }, txn.ErrTargetNotFound, txn.ErrTargetExists, nil}, // a target can be deleted while in use
	ItemKMSKey:   {"KMS key", func() Item { return &KMSKey{} }, txn.ErrKMSKeyNotFound, txn.ErrKMSKeyExists, nil},
}

func ItemKey(kind ItemKind, name string) []byte {
	return append([]byte{txn.RowItem, byte(kind)}, name...)
}

// codeKind encodes or decodes an ItemKind, and reports whether the kind is known.
func codeKind(c *codec.Coder, kind *ItemKind) bool {
	c.Byte((*uint8)(kind))
	_, known := ItemKinds[*kind]
	if !known {
		c.Fail("access item kind %#x is unknown", *kind)
	}
	return known
}

// codeItem encodes or decodes an item of any kind, preceded by its kind.
func codeItem(c *codec.Coder, it *Item) {
	var kind ItemKind
	if *it != nil {
		kind, _ = (*it).ItemID()
	}
	if !codeKind(c, &kind) {
		return
	}
	if c.Decoding {
		*it = ItemKinds[kind].Empty()
	}
	(*it).Code(c)
}

// InvalidAccessError reports a user, key, policy, group or provider that breaks a rule or a limit.
// Its text is meant for the operator. It matches ErrInvalid.
type InvalidAccessError string

func (e InvalidAccessError) Error() string { return string(e) }

// Unwrap returns ErrInvalid.
func (InvalidAccessError) Unwrap() error { return txn.ErrInvalid }

func invalid(format string, args ...any) error {
	return InvalidAccessError(fmt.Sprintf(format, args...))
}

func validateName(noun, name string) error {
	if name == "" || len(name) > MaxAccessNameSize || strings.IndexByte(name, 0) >= 0 {
		return invalid("a %s name must have 1 to %d bytes and no NUL", noun, MaxAccessNameSize)
	}
	return nil
}

func validateAttached(noun string, names Names) error {
	list := names.List()
	if len(list) > MaxNames {
		return invalid("at most %d %s names can be attached, not %d", MaxNames, noun, len(list))
	}
	for _, name := range list {
		if err := validateName(noun, name); err != nil {
			return err
		}
	}
	return nil
}

// RefuseAbout returns the result of a command that is rejected with err. Unlike txn.Refuse, it includes the name
// of the item, user or key that caused the rejection.
func RefuseAbout(err error, name string) txn.Result {
	r := txn.Refuse(err)
	r.Payload = []byte(name)
	return r
}

// DoAbout proposes a command that may be rejected with RefuseAbout, and adds the name from such a rejection to the
// error.
func DoAbout(ctx context.Context, db *txn.Client, cmd txn.Command) error {
	name, err := db.Propose(ctx, cmd)
	if err != nil && len(name) > 0 {
		return fmt.Errorf("%w: %q", err, name)
	}
	return err
}

// OnceSince is like Once, for a command that needs cluster version v. It runs decide and stores the result under
// the request ID, so that a duplicate of the command gets the same result. If the cluster version is below v, it
// rejects the command with ErrNotYet and writes nothing.
func (m *Machine) OnceSince(v txn.Version, id layout.RequestID, decide func() (txn.Result, error)) (txn.Result, error) {
	if m.Meta.Version() < v {
		return txn.Refuse(txn.ErrNotYet), nil
	}
	return m.Once(id, decide)
}

// Refused reports whether a step of a command failed or was rejected.
func Refused(r txn.Result, err error) bool { return err != nil || r.Code != txn.CodeOK }

// requireItems returns a rejection if one of the named items is neither stored nor built in.
func requireItems(rows pebble.Reader, kind ItemKind, names ...string) (txn.Result, error) {
	for _, name := range names {
		if kind == ItemPolicy && IsBuiltinPolicy(name) {
			continue
		}
		if found, err := txn.GetRow(rows, ItemKey(kind, name), nil); err != nil || !found {
			return RefuseAbout(ItemKinds[kind].absent, name), err
		}
	}
	return txn.Result{}, nil
}

// PutItem creates or replaces an item. It writes nothing if it rejects the item.
func (m *Machine) PutItem(it Item) (txn.Result, error) {
	if it.Validate() != nil {
		return txn.Refuse(txn.ErrInvalid), nil //nolint:nilerr // a refusal is a result
	}
	if r, err := it.check(m.Batch, m.Meta.Version()); Refused(r, err) {
		return r, err
	}
	if p, ok := it.(*Provider); ok {
		if err := m.revokeIfChanged(p); err != nil {
			return txn.Result{}, err
		}
	}
	return m.putLimited(ItemKey(it.ItemID()), 2, it.Code)
}

type CreateItem struct {
	Request layout.RequestID
	Item    Item
}

func (*CreateItem) CommandKind() txn.Kind { return txn.KindCreateItem }
func (x *CreateItem) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codeItem(c, &x.Item)
}

func (x *CreateItem) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		kind, name := x.Item.ItemID()
		if found, err := m.Has(ItemKey(kind, name)); err != nil || found {
			return RefuseAbout(ItemKinds[kind].exists, name), err
		}
		return m.PutItem(x.Item)
	})
}

// ChangeItem is the command that replaces an item, provided that the item has not changed since the caller read
// it.
type ChangeItem struct {
	Request layout.RequestID
	Was     [16]byte // digest of the row as the caller read it
	Item    Item
}

func (*ChangeItem) CommandKind() txn.Kind { return txn.KindChangeItem }
func (x *ChangeItem) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	codeItem(c, &x.Item)
}

func (x *ChangeItem) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		kind, name := x.Item.ItemID()
		old := ItemKinds[kind].Empty()
		if found, err := m.Get(ItemKey(kind, name), old.Code); err != nil || !found {
			return RefuseAbout(ItemKinds[kind].absent, name), err
		}
		if is, err := txn.Digest16(old.Code); err != nil || is != x.Was {
			return txn.Refuse(txn.ErrAccessChanged), err
		}
		return m.PutItem(x.Item)
	})
}

type DeleteItem struct {
	Request layout.RequestID
	Kind    ItemKind
	Name    string
}

func (*DeleteItem) CommandKind() txn.Kind { return txn.KindDeleteItem }
func (x *DeleteItem) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	if codeKind(c, &x.Kind); x.Kind == ItemKMSKey {
		c.Fail("a KMS key has its own command for deletion")
	}
	c.String(&x.Name, MaxAccessNameSize)
}

func (x *DeleteItem) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		key := ItemKey(x.Kind, x.Name)
		if found, err := m.Has(key); err != nil || !found {
			return RefuseAbout(ItemKinds[x.Kind].absent, x.Name), err
		}
		if by, err := usedBy(m.Batch, x.Kind, x.Name); err != nil || by != "" {
			return RefuseAbout(ItemKinds[x.Kind].inUse, by), err
		}
		return txn.Result{}, m.Delete(key)
	})
}

// usedBy describes one user or group that refers to an item, or returns "" if there is none. It scans them all,
// because items are deleted too rarely to justify an index.
func usedBy(rows pebble.Reader, kind ItemKind, name string) (by string, err error) {
	if kind == ItemPolicy {
		err = eachItem(rows, func(g UserGroup) {
			if g.Policies.Has(name) {
				by = "group " + g.Name
			}
		})
	}
	err = errors.Join(err, txn.Each(rows, txn.RowUser, (*User).Code, func(u User) {
		if slices.Contains(u.References(kind), name) {
			by = "user " + u.ID
		}
	}))
	return by, err
}

// itemOf constrains P to be a pointer to the item type T.
type itemOf[T any] interface {
	*T
	Item
}

// eachItem visits all items of type T in order of their names.
func eachItem[T any, P itemOf[T]](rows pebble.Reader, visit func(T)) error {
	return txn.Scan(rows, ItemKey(P(new(T)).ItemID()), func(_, value []byte) error {
		var it T
		err := codec.Decode(value, P(&it).Code)
		visit(it)
		return err
	})
}

func listItems[T any, P itemOf[T]](ctx context.Context, r *Catalog) ([]T, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (all []T, err error) {
		err = eachItem[T, P](rows, func(it T) { all = append(all, it) })
		return all, err
	})
}

func findItem[T any, P itemOf[T]](ctx context.Context, r *Catalog, name string) (T, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (it T, err error) {
		kind, _ := P(&it).ItemID()
		found, err := txn.GetRow(rows, ItemKey(kind, name), P(&it).Code)
		if err == nil && !found {
			err = fmt.Errorf("%w: %q", ItemKinds[kind].absent, name)
		}
		return it, err
	})
}

func (r *Catalog) createItem(ctx context.Context, it Item) error {
	if err := it.Validate(); err != nil {
		return err
	}
	return DoAbout(ctx, r.db, &CreateItem{Request: layout.NewRequestID(), Item: it})
}

func (r *Catalog) changeItem(ctx context.Context, expected, it Item) error {
	if err := it.Validate(); err != nil {
		return err
	}
	digest, err := txn.Digest16(expected.Code)
	if err != nil {
		return err
	}
	return DoAbout(ctx, r.db, &ChangeItem{Request: layout.NewRequestID(), Was: digest, Item: it})
}

func (r *Catalog) deleteItem(ctx context.Context, kind ItemKind, name string) error {
	if err := validateName(ItemKinds[kind].Noun, name); err != nil {
		return err
	}
	return DoAbout(ctx, r.db, &DeleteItem{Request: layout.NewRequestID(), Kind: kind, Name: name})
}
