package access

import (
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// NamedPolicy is an access policy that is attached to users and groups by name. The registry does not parse its
// document.
type NamedPolicy struct {
	Name     string
	Document []byte
	Created  time.Time
}

// builtinPolicies lists the reserved policy names. The results of commands depend on this list and must be the
// same on all nodes, so adding a name requires a new cluster version.
var builtinPolicies = []string{"admin", "readonly", "readwrite", "writeonly"}

// IsBuiltinPolicy reports whether name is reserved for a policy that always exists and is not stored in the
// registry.
func IsBuiltinPolicy(name string) bool { return slices.Contains(builtinPolicies, name) }

func (p *NamedPolicy) ItemID() (ItemKind, string) { return ItemPolicy, p.Name }
func (p *NamedPolicy) Code(c *codec.Coder) {
	c.String(&p.Name, MaxAccessNameSize)
	c.Bytes(&p.Document, MaxPolicySize)
	txn.NeedsForPolicy(c, p.Document)
	c.Time(&p.Created)
}

// Validate returns an InvalidAccessError if the registry cannot store the policy.
func (p *NamedPolicy) Validate() error {
	if IsBuiltinPolicy(p.Name) {
		return invalid("policy %q is built in; choose another name", p.Name)
	}
	if len(p.Document) == 0 || len(p.Document) > MaxPolicySize {
		return invalid("a policy must have 1 to %d bytes, not %d", MaxPolicySize, len(p.Document))
	}
	return validateName("policy", p.Name)
}

func (*NamedPolicy) check(pebble.Reader, txn.Version) (txn.Result, error) { return txn.Result{}, nil }

// CreatePolicy creates a named policy.
func (r *Catalog) CreatePolicy(ctx context.Context, p NamedPolicy) error {
	return r.createItem(ctx, &p)
}

// ChangePolicy replaces a named policy with p. It returns ErrAccessChanged if the stored policy differs from
// expected.
func (r *Catalog) ChangePolicy(ctx context.Context, expected, p NamedPolicy) error {
	return r.changeItem(ctx, &expected, &p)
}

// DeletePolicy deletes a named policy that is not in use.
func (r *Catalog) DeletePolicy(ctx context.Context, name string) error {
	if IsBuiltinPolicy(name) {
		return invalid("policy %q is built in and cannot be deleted", name)
	}
	return r.deleteItem(ctx, ItemPolicy, name)
}

// Policy finds a stored named policy.
func (r *Catalog) Policy(ctx context.Context, name string) (NamedPolicy, error) {
	return findItem[NamedPolicy](ctx, r, name)
}

// Policies returns all stored named policies, sorted by name.
func (r *Catalog) Policies(ctx context.Context) ([]NamedPolicy, error) {
	return listItems[NamedPolicy](ctx, r)
}
