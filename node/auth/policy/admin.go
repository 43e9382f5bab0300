package policy

import (
	"cmp"
	"slices"
	"strings"
)

// AdminActions is a set of admin: actions. The web console needs them; no S3 or QingStor request does.
type AdminActions uint8

// The admin: actions, in the order of adminNames.
const (
	ManageAccess AdminActions = 1 << iota
	ManageOwnKeys
	ViewCluster

	allAdminActions = ManageAccess | ManageOwnKeys | ViewCluster
)

// adminNames are in lower case and sorted.
var adminNames = []string{"admin:manageaccess", "admin:manageownkeys", "admin:viewcluster"}

// HasAny reports whether a and b have an action in common.
func (a AdminActions) HasAny(b AdminActions) bool { return a&b != 0 }

// AdminActions returns the admin: actions that a caller has. An identity policy must allow each,
// the key scope and the session policy must allow it too, and none of them may deny it.
func (s *Subject) AdminActions() (AdminActions, error) {
	if s.User == "" || s.Identity == nil {
		return 0, nil
	}
	r := &request{Subject: *s, effort: NewEffort()}
	var granted, denied AdminActions
	allowedBy := func(p Policy) (allowed AdminActions) {
		for i := range p {
			switch st := &p[i]; {
			case st.admin == 0, st.Condition != nil && !r.meets(st):
			case st.Allow:
				allowed |= st.admin
			default:
				denied |= st.admin
			}
		}
		return allowed
	}
	for _, named := range s.Identity.Policies {
		granted |= allowedBy(named.Policy)
	}
	for _, limit := range []Policy{s.Identity.Scope, s.Identity.Session} {
		if limit != nil {
			granted &= allowedBy(limit)
		}
	}
	if err := cmp.Or(r.err, r.effort.Err()); err != nil {
		return 0, err
	}
	return granted &^ denied, nil
}

// adminActions returns the admin: actions that a statement applies to.
//
// An Allow must name them with "admin:". It is ignored if it is limited to some buckets, because
// these actions are not. A Deny also applies through "*" and NotAction, unless it is about some
// buckets only.
func (s statement) adminActions() (_ AdminActions, ignored bool) {
	named, matched := matchAdminActions(s.Action)
	if s.NotAction != nil {
		_, excepted := matchAdminActions(s.NotAction)
		matched = allAdminActions &^ excepted
	}
	everywhere := len(s.Resource)+len(s.NotResource) == 0 || slices.ContainsFunc(s.Resource, isEveryResource)
	switch allows := s.Effect == "Allow"; {
	case allows && !everywhere:
		return 0, named != 0
	case !allows && (everywhere || len(s.NotResource) > 0):
		return matched, false
	}
	return named, false
}

// matchAdminActions returns what the patterns that start with "admin:" match, and what all match.
func matchAdminActions(patterns []text) (named, matched AdminActions) {
	e := NewEffort()
	for _, pattern := range patterns {
		for name := range matchingActions(e, string(pattern), adminNames) {
			action := AdminActions(1) << slices.Index(adminNames, name)
			if matched |= action; strings.HasPrefix(strings.ToLower(string(pattern)), "admin:") {
				named |= action
			}
		}
	}
	return named, matched
}

func isEveryResource(resource text) bool {
	resource, _ = identityResource(resource)
	name := strings.TrimPrefix(string(resource), "arn:aws:s3:::")
	return name != "" && strings.Trim(name, "*") == ""
}
