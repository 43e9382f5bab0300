package iam

import (
	"context"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// AdminPolicy is the name of the built-in policy that allows all admin: actions.
const AdminPolicy = "admin"

func isAdminPolicy(p metadata.NamedPolicy) bool { return p.Name == AdminPolicy }

// MakeRootAdmin attaches AdminPolicy to the root user, unless it is attached already.
func (s *Service) MakeRootAdmin(ctx context.Context) error {
	if err := s.RegisterRoot(ctx); err != nil {
		return err
	}
	return s.AttachPolicy(ctx, AdminPolicy, Target{User: Root})
}

// AdminActions returns the admin: actions that p has. Of who, it uses the facts of the request,
// and the session policy and claims.
//
// Whoever can create a key can create one without limits. A key with a scope or an expiry, or a
// session with a policy, therefore never manages keys or access. A role has no keys of its own.
func (s *Service) AdminActions(p Principal, who policy.Subject) (policy.AdminActions, error) {
	var session policy.Identity
	if who.Identity != nil {
		session = *who.Identity
	}
	id := p.Identity.ForSession(session.Session, session.Claims)
	id.Lists = session.Lists
	if p.hasAdminPolicy {
		id.Policies = append(slices.Clip(id.Policies), policy.NamedPolicy{Name: AdminPolicy, Policy: s.parse(builtIn[AdminPolicy]).policy})
	}
	who.User, who.Identity = p.User.ID, id
	actions, err := who.AdminActions()
	switch {
	case id.Limited(), !p.Key.Expires.IsZero():
		actions &^= policy.ManageAccess | policy.ManageOwnKeys
	case p.User.IsRole():
		actions &^= policy.ManageOwnKeys
	}
	return actions, err
}
