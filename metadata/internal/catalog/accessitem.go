package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Limits of the access rows. Sizes are in bytes.
const (
	MaxAccessNameSize  = 128      // name of a policy, user group or provider
	MaxAttached        = 10       // policies of a user or group; groups of a user
	MaxPolicySize      = 20 << 10 // a named policy, or the scope of a key
	MaxDescriptionSize = 1024     // of a key
	MaxTrustRules      = 32       // of a role
	MaxTrustClaims     = 16       // of a trust rule
	MaxTrustRuleSize   = 2048     // claim names and patterns of a trust rule together
	MaxProviderValues  = 16       // audiences, and exposed claims
	MaxProviderText    = 2048     // an issuer, audience, claim name or file name
	MaxProviderKeys    = 128 << 10
)

// itemKind is the second byte of the key of a rowItem. The values are part of the formats.
type itemKind uint8

const (
	itemGroup    itemKind = 'g'
	itemProvider itemKind = 'o'
	itemPolicy   itemKind = 'p'
	itemTarget   itemKind = 't'
)

// item is a named policy, a user group, a provider or a target.
type item interface {
	id() (itemKind, string)
	code(*codec.Coder)
	// Validate checks what can be checked without other rows.
	Validate() error
	// check refuses an item that contradicts other rows.
	check(pebble.Reader) (Result, error)
}

var itemKinds = map[itemKind]struct {
	noun                  string
	empty                 func() item
	absent, exists, inUse error
}{
	itemGroup:    {"group", func() item { return &UserGroup{} }, ErrUserGroupNotFound, ErrUserGroupExists, ErrUserGroupInUse},
	itemProvider: {"provider", func() item { return &Provider{} }, ErrProviderNotFound, ErrProviderExists, ErrProviderInUse},
	itemPolicy:   {"policy", func() item { return &NamedPolicy{} }, ErrPolicyNotFound, ErrPolicyExists, ErrPolicyInUse},
	itemTarget:   {"target", func() item { return &Target{} }, ErrTargetNotFound, ErrTargetExists, nil}, // usedBy finds nothing
}

func itemKey(kind itemKind, name string) []byte { return append([]byte{rowItem, byte(kind)}, name...) }

// codeKind reports whether the kind is known.
func codeKind(c *codec.Coder, kind *itemKind) bool {
	c.Byte((*uint8)(kind))
	_, known := itemKinds[*kind]
	if !known {
		c.Fail("access item kind %#x is unknown", *kind)
	}
	return known
}

// codeItem codes an item of any kind in a command.
func codeItem(c *codec.Coder, it *item) {
	var kind itemKind
	if *it != nil {
		kind, _ = (*it).id()
	}
	if !codeKind(c, &kind) {
		return
	}
	if c.Decoding {
		*it = itemKinds[kind].empty()
	}
	(*it).code(c)
}

// InvalidAccessError reports a user, key, policy, group or provider that breaks a rule or a limit.
// Its text is meant for the operator. It matches ErrInvalid.
type InvalidAccessError string

func (e InvalidAccessError) Error() string { return string(e) }

// Unwrap returns ErrInvalid.
func (InvalidAccessError) Unwrap() error { return ErrInvalid }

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
	if len(list) > MaxAttached {
		return invalid("at most %d %s names can be attached, not %d", MaxAttached, noun, len(list))
	}
	for _, name := range list {
		if err := validateName(noun, name); err != nil {
			return err
		}
	}
	return nil
}

// refuseAbout is refuse with the name of the row that is missing or in the way.
func refuseAbout(err error, name string) Result {
	r := refuse(err)
	r.Payload = []byte(name)
	return r
}

// doAbout is do for a command that uses refuseAbout.
func (r *Catalog) doAbout(ctx context.Context, cmd Command) error {
	name, err := r.propose(ctx, cmd)
	if err != nil && len(name) > 0 {
		return fmt.Errorf("%w: %q", err, name)
	}
	return err
}

// onceSince is once for a command that must not write below version v.
func (m *Machine) onceSince(v Version, id layout.RequestID, decide func() (Result, error)) (Result, error) {
	if m.meta.version() < v {
		return refuse(ErrNotYet), nil
	}
	return m.once(id, decide)
}

// refused reports whether a step of a command ended it.
func refused(r Result, err error) bool { return err != nil || r.Code != codeOK }

// requireItems refuses a name that is neither stored nor built in.
func requireItems(rows pebble.Reader, kind itemKind, names ...string) (Result, error) {
	for _, name := range names {
		if kind == itemPolicy && IsBuiltinPolicy(name) {
			continue
		}
		if found, err := getRow(rows, itemKey(kind, name), nil); err != nil || !found {
			return refuseAbout(itemKinds[kind].absent, name), err
		}
	}
	return Result{}, nil
}

// putItem creates or replaces an item. A refusal writes nothing.
func (m *Machine) putItem(it item) (Result, error) {
	if it.Validate() != nil {
		return refuse(ErrInvalid), nil //nolint:nilerr // a refusal is a result
	}
	if r, err := it.check(m.batch); refused(r, err) {
		return r, err
	}
	if p, ok := it.(*Provider); ok {
		if err := m.revokeIfChanged(p); err != nil {
			return Result{}, err
		}
	}
	return Result{}, m.put(itemKey(it.id()), it.code)
}

type createItem struct {
	Request layout.RequestID
	Item    item
}

func (*createItem) kind() commandKind { return kindCreateItem }
func (x *createItem) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codeItem(c, &x.Item)
}

func (x *createItem) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		kind, name := x.Item.id()
		if found, err := m.has(itemKey(kind, name)); err != nil || found {
			return refuseAbout(itemKinds[kind].exists, name), err
		}
		return m.putItem(x.Item)
	})
}

// changeItem replaces an item that is still as the caller saw it.
type changeItem struct {
	Request layout.RequestID
	Was     [16]byte // digest of the row
	Item    item
}

func (*changeItem) kind() commandKind { return kindChangeItem }
func (x *changeItem) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	codeItem(c, &x.Item)
}

func (x *changeItem) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		kind, name := x.Item.id()
		old := itemKinds[kind].empty()
		if found, err := m.get(itemKey(kind, name), old.code); err != nil || !found {
			return refuseAbout(itemKinds[kind].absent, name), err
		}
		if is, err := digest16(old.code); err != nil || is != x.Was {
			return refuse(ErrAccessChanged), err
		}
		return m.putItem(x.Item)
	})
}

type deleteItem struct {
	Request layout.RequestID
	Kind    itemKind
	Name    string
}

func (*deleteItem) kind() commandKind { return kindDeleteItem }
func (x *deleteItem) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codeKind(c, &x.Kind)
	c.String(&x.Name, MaxAccessNameSize)
}

func (x *deleteItem) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		key := itemKey(x.Kind, x.Name)
		if found, err := m.has(key); err != nil || !found {
			return refuseAbout(itemKinds[x.Kind].absent, x.Name), err
		}
		if by, err := usedBy(m.batch, x.Kind, x.Name); err != nil || by != "" {
			return refuseAbout(itemKinds[x.Kind].inUse, by), err
		}
		return Result{}, m.delete(key)
	})
}

// usedBy describes a user or group that refers to an item, or returns "". Items are deleted too
// rarely to keep an index.
func usedBy(rows pebble.Reader, kind itemKind, name string) (by string, err error) {
	if kind == itemPolicy {
		err = eachItem(rows, func(g UserGroup) {
			if g.Policies.Has(name) {
				by = "group " + g.Name
			}
		})
	}
	err = errors.Join(err, each(rows, rowUser, (*User).code, func(u User) {
		if slices.Contains(u.references(kind), name) {
			by = "user " + u.ID
		}
	}))
	return by, err
}

// itemOf constrains P to be a pointer to the item type T.
type itemOf[T any] interface {
	*T
	item
}

// eachItem visits the items of one type by name.
func eachItem[T any, P itemOf[T]](rows pebble.Reader, visit func(T)) error {
	return scan(rows, itemKey(P(new(T)).id()), func(_, value []byte) error {
		var it T
		err := codec.Decode(value, P(&it).code)
		visit(it)
		return err
	})
}

func listItems[T any, P itemOf[T]](ctx context.Context, r *Catalog) ([]T, error) {
	return query(ctx, r, func(rows pebble.Reader) (all []T, err error) {
		err = eachItem[T, P](rows, func(it T) { all = append(all, it) })
		return all, err
	})
}

func findItem[T any, P itemOf[T]](ctx context.Context, r *Catalog, name string) (T, error) {
	return query(ctx, r, func(rows pebble.Reader) (it T, err error) {
		kind, _ := P(&it).id()
		found, err := getRow(rows, itemKey(kind, name), P(&it).code)
		if err == nil && !found {
			err = fmt.Errorf("%w: %q", itemKinds[kind].absent, name)
		}
		return it, err
	})
}

func (r *Catalog) createItem(ctx context.Context, it item) error {
	if err := it.Validate(); err != nil {
		return err
	}
	return r.doAbout(ctx, &createItem{Request: layout.NewRequestID(), Item: it})
}

func (r *Catalog) changeItem(ctx context.Context, was, it item) error {
	if err := it.Validate(); err != nil {
		return err
	}
	digest, err := digest16(was.code)
	if err != nil {
		return err
	}
	return r.doAbout(ctx, &changeItem{Request: layout.NewRequestID(), Was: digest, Item: it})
}

func (r *Catalog) deleteItem(ctx context.Context, kind itemKind, name string) error {
	if err := validateName(itemKinds[kind].noun, name); err != nil {
		return err
	}
	return r.doAbout(ctx, &deleteItem{Request: layout.NewRequestID(), Kind: kind, Name: name})
}
