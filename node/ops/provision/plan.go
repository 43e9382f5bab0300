// Package provision applies a provisioning document to the registry. Compile validates it without
// the registry. Service then writes each item, together with its revision, in one command.
//
// It never deletes an item, enables a disabled one or changes an owner.
package provision

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// Plan is a valid document.
type Plan struct {
	Revision uint64
	Warnings []string

	items []item // each comes after those that it needs
}

// item is one entry of the document.
type item struct {
	kind string // as operators know it
	manifest.Item
	id metadata.ProvisionID
	// source is the part of the document that decides the item, with its secrets. A Record stores a digest of its JSON,
	// so a new field in package manifest needs the tag omitzero.
	source any

	needs []metadata.ProvisionID // must exist
	reads []metadata.ProvisionID // may exist
	sees  []metadata.ProvisionID // may exist, and may have a conflict

	encryptionNeeds metadata.Version // for a bucket that must not be created without its encryption; otherwise 0

	// merge returns what the item should be, given its current state. An error is a conflict.
	merge func(*edit) (metadata.ProvisionItem, error)
}

// edit is the input of item.merge, and collects what it finds.
type edit struct {
	state map[metadata.ProvisionID]metadata.Provisioned
	id    metadata.ProvisionID
	line  int
	now   time.Time
	kms   KMS // nil while the document is compiled

	fields  []string // that differ
	note    string
	creates bool // a setting that the bucket did not have
	review  review
	// hazard is a conflict, except for a starting node, which reports it and still writes the item.
	hazard error
}

// current returns a copy of an item, or fallback if it does not exist.
func current[T any](e *edit, id metadata.ProvisionID, fallback T) (_ T, exists bool) {
	if it, ok := any(e.state[id].Item).(*T); ok {
		return *it, true
	}
	return fallback, false
}

// differs records that a field has to change.
func (e *edit) differs(field string, differs bool) bool {
	if differs {
		e.fields = append(e.fields, field)
	}
	return differs
}

// set assigns a field, unless want is nil because the document omits it.
func set[T comparable](e *edit, field string, to, want *T) {
	if want != nil && e.differs(field, *to != *want) {
		*to = *want
	}
}

// names returns the set of a list, or nil if it was omitted.
func names(list *[]string) *metadata.Names {
	if list == nil {
		return nil
	}
	return new(metadata.NewNames(*list...))
}

// compiler builds the items of a plan.
type compiler struct {
	keys    *iam.Service
	buckets []manifest.Bucket
	Plan
}

// Compile validates a document. keys provides the node's key settings; its registry is not used.
// The error has one line for each mistake.
func Compile(d *manifest.Document, keys *iam.Service) (*Plan, error) {
	c := compiler{keys: keys, buckets: d.Buckets, Plan: Plan{Revision: d.Revision}}
	errs := slices.Concat(
		add(&c, "policy", d.Policies, c.policy),
		add(&c, "group", d.Groups, c.group),
		add(&c, "provider", d.Providers, c.provider),
		add(&c, "user", d.Users, c.user),
		add(&c, "quota", usersWithQuota(d.Users), c.userQuota),
		add(&c, "role", d.Roles, c.role),
		add(&c, "target", d.Targets, c.target),
		add(&c, "kms_key", d.KMSKeys, c.kmsKey),
		add(&c, "bucket", d.Buckets, c.bucket),
		c.settings(),
		add(&c, "key", d.Keys, c.key),
	)
	if errs = append(errs, c.contradictions()...); len(errs) > 0 {
		return nil, manifest.Join(errs)
	}
	c.warnAboutPlainTargets(d.Targets)
	return &c.Plan, nil
}

// add compiles a section. Its items are sorted, so that their order in the file has no effect.
func add[T any](c *compiler, kind string, section []T, compile func(T) (item, error)) (errs []error) {
	first := len(c.items)
	for _, entry := range section {
		it, err := compile(entry)
		if it.source == nil {
			it.source = entry
		}
		if it.kind = kind; err != nil {
			errs = append(errs, it.invalid(err))
		} else {
			c.items = append(c.items, it)
		}
	}
	slices.SortFunc(c.items[first:], func(a, b item) int { return cmp.Compare(a.Name, b.Name) })
	return errs
}

func (it item) invalid(err error) error {
	return fmt.Errorf("line %d: %s %s: %w", it.Line, it.kind, it.Name, err)
}

// contradictions finds items that conflict with each other, by applying them to an empty registry.
func (c *compiler) contradictions() (errs []error) {
	state := map[metadata.ProvisionID]metadata.Provisioned{}
	for _, it := range c.items {
		row, err := it.merge(&edit{state: state, id: it.id, line: it.Line, now: time.Now(), review: review{warnings: &c.Warnings}})
		if err != nil {
			errs = append(errs, it.invalid(err))
			continue
		}
		state[it.id] = metadata.Provisioned{Item: row}
	}
	if err := (review{warnings: &c.Warnings}).missingGrants(c.items, state, nil, time.Now()); err != nil {
		errs = append(errs, err)
	}
	return errs
}

// ids returns every item that the plan reads.
func (p *Plan) ids() (ids []metadata.ProvisionID) {
	for _, it := range p.items {
		ids = append(ids, it.ids()...)
	}
	return ids
}

// ids returns the item itself, and those that it reads.
func (it item) ids() []metadata.ProvisionID {
	return slices.Concat([]metadata.ProvisionID{it.id}, it.needs, it.reads, it.sees)
}
