package iam_test

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

const allAdminActions = policy.ViewCluster | policy.ManageAccess | policy.ManageOwnKeys

func TestAdminPolicyLeavesRootAnOrdinaryKey(t *testing.T) {
	s := newService(t)
	for _, want := range []policy.AdminActions{0, allAdminActions, allAdminActions} {
		p, err := s.KeyPrincipal(t.Context(), rootKey, iam.Linearizable)
		must(t, err)
		if got, err := s.AdminActions(p, policy.Subject{}); got != want || err != nil || p.Identity != nil {
			t.Errorf("actions %03b, %v, identity %+v; want %03b and no identity", got, err, p.Identity, want)
		}
		must(t, s.MakeRootAdmin(t.Context()))
	}
}

func TestLimitedCredentialsCannotCreateKeys(t *testing.T) {
	s, ctx := newService(t), t.Context()
	must(t, s.CreateGroup(ctx, "admins", []string{iam.AdminPolicy}))
	user, err := s.AddUser(ctx, iam.UserSpec{Name: "alice", Groups: []string{"admins"}})
	must(t, err)
	everything := []byte(`{"Statement":{"Effect":"Allow","Action":["s3:*","admin:*"],"Resource":"*"}}`)
	withKey := func(spec iam.KeySpec) iam.Principal {
		spec.User = user.ID
		k, _, err := s.AddKey(ctx, spec)
		must(t, err)
		p, err := s.KeyPrincipal(ctx, k.ID, iam.Linearizable)
		must(t, err)
		return p
	}
	inSession, err := withKey(iam.KeySpec{}).WithSessionPolicy(everything)
	must(t, err)
	role, err := s.UserPrincipal(ctx, user.ID, iam.Linearizable)
	must(t, err)
	role.User.Trust = metadata.Trust{Provider: "sso"}

	for name, c := range map[string]struct {
		who  iam.Principal
		want policy.AdminActions
	}{
		"a key without limits":     {withKey(iam.KeySpec{}), allAdminActions},
		"a read-only key":          {withKey(iam.KeySpec{Bucket: "photos", Access: iam.ReadOnly}), 0},
		"a scope that allows all":  {withKey(iam.KeySpec{Scope: everything}), policy.ViewCluster},
		"an expiring key":          {withKey(iam.KeySpec{Expires: time.Now().Add(time.Hour)}), policy.ViewCluster},
		"a session with a policy":  {inSession, policy.ViewCluster},
		"a role, which has no key": {role, policy.ViewCluster | policy.ManageAccess},
	} {
		if got, err := s.AdminActions(c.who, policy.Subject{Identity: c.who.Identity}); got != c.want || err != nil {
			t.Errorf("%s: got %03b, %v; want %03b", name, got, err, c.want)
		}
	}
}
