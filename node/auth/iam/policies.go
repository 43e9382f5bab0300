package iam

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Policy is a named policy and where it is attached.
type Policy struct {
	Name     string
	Document []byte // must not be changed
	BuiltIn  bool
	Users    []string // IDs; without the members of Groups
	Groups   []string
}

// CheckPolicy validates a named policy. The warnings describe statements that are valid but
// probably do not mean what their author intended.
func CheckPolicy(name string, doc []byte) (warnings []string, err error) {
	if err := CheckName("policy", name); err != nil {
		return nil, err
	}
	if IsBuiltIn(name) {
		return nil, invalid("policy %q is built in and cannot be changed; choose another name", name)
	}
	return checkDocument("policy", doc)
}

func checkDocument(kind string, doc []byte) (warnings []string, err error) {
	if len(doc) > metadata.MaxPolicySize {
		return nil, invalid("the %s has %d bytes; at most %d are allowed", kind, len(doc), metadata.MaxPolicySize)
	}
	p, err := policy.ParseNewIdentity(doc)
	if err != nil {
		return nil, invalid("the %s was rejected: %v", kind, err)
	}
	return p.Warnings(), nil
}

// CheckVersion refuses a valid policy or scope that some nodes may be unable to read. require is
// Registry.Require. An empty document passes.
func CheckVersion(doc []byte, require func(metadata.Version) error) error {
	if len(doc) == 0 {
		return nil
	}
	p, err := policy.ParseIdentity(doc)
	if err != nil || p.Since() < metadata.Version8 {
		return err
	}
	if err := require(p.Since()); err != nil {
		return fmt.Errorf("the document has a Principal, an empty list, aws:groups, or a Version or an admin: action of another store: %w", err)
	}
	return nil
}

// PreparePolicy returns what to store for a document that passed CheckPolicy, and its warnings.
// It applies policy.CompleteListing unless the document equals the current one, so that saving a
// policy of an earlier release again does not widen it.
func PreparePolicy(current, doc []byte, require func(metadata.Version) error) (stored []byte, warnings []string, err error) {
	if err := CheckVersion(doc, require); err != nil {
		return nil, nil, err
	}
	if !sameJSON(current, doc) && require(metadata.Version8) == nil {
		if completed, notes := policy.CompleteListing(doc); len(completed) <= metadata.MaxPolicySize {
			doc, warnings = completed, notes
		}
	}
	more, err := checkDocument("policy", doc)
	return doc, append(warnings, more...), err
}

// PutPolicy creates a named policy or replaces its document.
func (s *Service) PutPolicy(ctx context.Context, name string, doc []byte) (warnings []string, err error) {
	if _, err = CheckPolicy(name, doc); err != nil {
		return nil, err
	}
	for {
		was, err := s.Registry.Policy(ctx, name)
		isNew := errors.Is(err, metadata.ErrPolicyNotFound)
		if err != nil && !isNew {
			return nil, err
		}
		stored, warnings, err := PreparePolicy(was.Document, doc, s.Registry.Require)
		switch {
		case err != nil:
		case isNew:
			err = s.Registry.CreatePolicy(ctx, metadata.NamedPolicy{Name: name, Document: stored, Created: time.Now()})
		default:
			err = s.Registry.ChangePolicy(ctx, was, metadata.NamedPolicy{Name: name, Document: stored, Created: was.Created})
		}
		raced := errors.Is(err, metadata.ErrPolicyExists) || errors.Is(err, metadata.ErrPolicyNotFound) || errors.Is(err, metadata.ErrAccessChanged)
		if !raced {
			return warnings, err
		}
	}
}

// Policy finds a stored or built-in policy.
func (s *Service) Policy(ctx context.Context, name string) (Policy, error) {
	found := []Policy{{Name: name, Document: builtIn[name], BuiltIn: IsBuiltIn(name)}}
	if !IsBuiltIn(name) {
		stored, err := s.Registry.Policy(ctx, name)
		if err != nil {
			return Policy{}, err
		}
		found[0].Document = stored.Document
	}
	err := s.addAttachments(ctx, found)
	return found[0], err
}

// Policies returns the stored and built-in policies, by name.
func (s *Service) Policies(ctx context.Context) (all []Policy, err error) {
	stored, err := s.Registry.Policies(ctx)
	if err != nil {
		return nil, err
	}
	for name, doc := range builtIn {
		all = append(all, Policy{Name: name, Document: doc, BuiltIn: true})
	}
	for _, p := range stored {
		all = append(all, Policy{Name: p.Name, Document: p.Document})
	}
	slices.SortFunc(all, func(a, b Policy) int { return strings.Compare(a.Name, b.Name) })
	return all, s.addAttachments(ctx, all)
}

func (s *Service) addAttachments(ctx context.Context, policies []Policy) error {
	users, err := s.Registry.Users(ctx)
	if err != nil {
		return err
	}
	groups, err := s.Registry.UserGroups(ctx)
	if err != nil {
		return err
	}
	usersOf := invert(users, func(u metadata.User) (string, metadata.Names) { return u.ID, u.Policies })
	groupsOf := invert(groups, func(g metadata.UserGroup) (string, metadata.Names) { return g.Name, g.Policies })
	for i, p := range policies {
		policies[i].Users, policies[i].Groups = usersOf[p.Name], groupsOf[p.Name]
	}
	return nil
}

// invert maps each name to the IDs of the rows that list it.
func invert[T any](rows []T, lists func(T) (id string, names metadata.Names)) map[string][]string {
	ids := map[string][]string{}
	for _, row := range rows {
		id, names := lists(row)
		for _, name := range names.List() {
			ids[name] = append(ids[name], id)
		}
	}
	return ids
}

// DeletePolicy deletes a stored policy. The registry refuses that while it is attached, because
// removing a Deny would grant access.
func (s *Service) DeletePolicy(ctx context.Context, name string) error {
	if IsBuiltIn(name) {
		return refused("policy %q is built in and cannot be deleted", name)
	}
	if err := CheckName("policy", name); err != nil {
		return err
	}
	return s.Registry.DeletePolicy(ctx, name)
}

// Target is what a policy is attached to: either a user ID or the name of a group.
type Target struct{ User, Group string }

func (t Target) String() string {
	if t.User != "" {
		return fmt.Sprintf("user %q", t.User)
	}
	return fmt.Sprintf("group %q", t.Group)
}

// AttachPolicy attaches a policy, unless it is attached already.
func (s *Service) AttachPolicy(ctx context.Context, name string, to Target) error {
	return s.updatePolicies(ctx, to, func(attached *metadata.Names) error {
		*attached = attached.With(name)
		return checkNames("policy", *attached)
	})
}

// DetachPolicy detaches a policy. It is an error if the policy is not attached, so that a mistyped
// name cannot look like a revocation.
func (s *Service) DetachPolicy(ctx context.Context, name string, from Target) error {
	return s.updatePolicies(ctx, from, func(attached *metadata.Names) error {
		if !attached.Has(name) {
			return refused("policy %.100q is not attached directly to %s", name, from)
		}
		*attached = attached.Without(name)
		return nil
	})
}

func (s *Service) updatePolicies(ctx context.Context, t Target, change func(*metadata.Names) error) error {
	switch {
	case (t.User == "") == (t.Group == ""):
		return invalid("give either a user or a group")
	case t.User != "":
		return s.UpdateUser(ctx, t.User, func(u *metadata.User) error { return change(&u.Policies) })
	}
	return s.updateGroup(ctx, t.Group, func(g *metadata.UserGroup) error { return change(&g.Policies) })
}

// builtIn are the documents of the policies that every cluster has. They apply to all buckets.
// The admin policy gives no access to objects, so that it can be attached to the root user.
var builtIn = map[string][]byte{
	"readonly":  document(allow("", resources{arnPrefix + "*"}, listBuckets, reading.bucket, reading.totals, reading.listing, reading.objects)),
	"writeonly": document(allow("", resources{arnPrefix + "*"}, []policy.S3Action{policy.S3GetBucketLocation}, writing.objects)),
	"readwrite": document(statement{Effect: "Allow", Action: []string{"s3:*"}, Resource: resources{arnPrefix + "*"}}),
	AdminPolicy: document(statement{Effect: "Allow", Action: []string{"admin:*"}, Resource: resources{"*"}}),
}

// IsBuiltIn reports whether name is a built-in policy, which cannot be changed or deleted.
func IsBuiltIn(name string) bool { return builtIn[name] != nil }
