package sts

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/oidc"
)

// Each change ends a session that is already in the cache, and no session of another user.
func TestRevocation(t *testing.T) {
	spec := iam.KeySpec{User: "usr-ann", ID: "ANNSKEY", Secret: "the secret of the key of Ann"}
	for name, change := range map[string]func(context.Context, *fixture) error{
		"disable key":     func(ctx context.Context, f *fixture) error { return f.iam.SetKey(ctx, spec.ID, true) },
		"delete key":      func(ctx context.Context, f *fixture) error { return f.iam.DeleteKey(ctx, spec.ID) },
		"disable user":    func(ctx context.Context, f *fixture) error { return f.iam.SetUser(ctx, spec.User, true) },
		"revoke sessions": func(ctx context.Context, f *fixture) error { return f.iam.RevokeSessions(ctx, spec.User) },
		"import the ID with another secret": func(ctx context.Context, f *fixture) error {
			err := f.iam.DeleteKey(ctx, spec.ID)
			f.addKey(iam.KeySpec{User: spec.User, ID: spec.ID, Secret: spec.Secret + "!"})
			return err
		},
		"import the key for another user": func(ctx context.Context, f *fixture) error {
			err := f.iam.DeleteKey(ctx, spec.ID)
			f.addKey(iam.KeySpec{User: "usr-bob", ID: spec.ID, Secret: spec.Secret})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c, other := f.assume(f.addKey(spec)), f.assume(root)
			f.check(f.service, c, nil)
			f.must(change(t.Context(), f))
			f.check(f.service, c, errRevokedToken)
			f.check(f.service, other, nil)
		})
	}
}

func TestSessionsFollowPolicyChanges(t *testing.T) {
	f := newFixture(t)
	c := f.assume(f.addKey(iam.KeySpec{User: "usr-ann"}))
	policies := func() int {
		got, err := f.service.SessionCredential(t.Context(), c.AccessKeyID, c.SessionToken)
		f.must(err)
		return len(got.Identity.Policies)
	}
	before := policies()
	f.must(f.iam.AttachPolicy(t.Context(), "readonly", iam.Target{User: "usr-ann"}))
	attached := policies()
	f.must(f.iam.DetachPolicy(t.Context(), "readonly", iam.Target{User: "usr-ann"}))
	if after := policies(); before != 0 || attached != 1 || after != 0 {
		t.Errorf("the session had %d, %d and %d policies", before, attached, after)
	}
}

func TestRootSessions(t *testing.T) {
	f := newFixture(t)
	c := f.assume(root)
	f.addKey(iam.KeySpec{User: iam.Root}) // gives root a row
	f.check(f.service, c, nil)
	f.must(f.iam.RevokeSessions(t.Context(), iam.Root))
	f.check(f.service, c, errRevokedToken)

	c = f.assume(root)
	f.check(f.service, c, nil)
	f.must(f.iam.SetKey(t.Context(), root.AccessKeyID, true))
	f.check(f.service, c, errRevokedToken)
	f.must(f.iam.SetKey(t.Context(), root.AccessKeyID, false))
	f.check(f.service, c, nil)
	f.service.Principals = &iam.Service{Registry: f.registry, RootKeyID: root.AccessKeyID, RootSecret: "a new secret in the settings"}
	f.check(f.service, c, errRevokedToken)
}

func TestExpiry(t *testing.T) {
	f := newFixture(t)
	end := f.now.Add(10 * time.Minute)
	short, long := f.assume(f.addKey(iam.KeySpec{User: "usr-ann", Expires: end})), f.assume(root)
	if want := end.UTC().Format(time.RFC3339); short.Expiration != want {
		t.Errorf("the session expires at %s, and its key at %s", short.Expiration, want)
	}
	f.now = end.Add(-time.Second)
	f.check(f.service, short, nil)
	f.now = end
	f.check(f.service, short, errExpiredToken) // cached
	f.check(f.otherNode(ring(t, 1)), short, errExpiredToken)
	f.check(f.service, long, nil)
}

func TestKeyRotation(t *testing.T) {
	f := newFixture(t)
	c := f.assume(root)
	f.check(f.otherNode(ring(t, 2, 1)), c, nil)
	f.check(f.otherNode(ring(t, 2)), c, metadata.ErrUnavailable)
	f.check(f.otherNode(nil), c, metadata.ErrUnavailable)
	for _, key := range []byte{1, 2} {
		restored := f.otherNode(ring(t, key))
		restored.Cluster[0]++
		f.check(restored, c, errInvalidToken)
	}
	f.now = f.now.Add(defaultDuration)
	f.check(f.otherNode(ring(t, 2)), c, errExpiredToken)
}

// stale is a node whose recent reads are from before the session was issued.
type stale struct {
	Principals
	old     iam.Principal
	oldErr  error
	syncErr error
}

func (s stale) KeyPrincipal(ctx context.Context, id string, f iam.Freshness) (iam.Principal, error) {
	switch {
	case f == iam.Recent:
		return s.old, s.oldErr
	case s.syncErr != nil:
		return iam.Principal{}, s.syncErr
	}
	return s.Principals.KeyPrincipal(ctx, id, f)
}

func TestStaleNodeReadsAgainBeforeItRefuses(t *testing.T) {
	f := newFixture(t)
	key := f.addKey(iam.KeySpec{User: "usr-ann"})
	old, err := f.iam.KeyPrincipal(t.Context(), key.AccessKeyID, iam.Linearizable)
	f.must(err)
	f.must(f.iam.RevokeSessions(t.Context(), "usr-ann"))
	for _, node := range []stale{{Principals: f.iam, old: old}, {Principals: f.iam, oldErr: metadata.ErrKeyNotFound}} {
		f.service.Principals = node
		c := f.assume(key)
		f.check(f.service, c, nil)
		node.syncErr = metadata.ErrUnavailable
		f.service.Principals = node
		f.check(f.service, c, metadata.ErrUnavailable)
	}
}

func TestChangedTokensAreRefused(t *testing.T) {
	f := newFixture(t)
	c, other := f.assume(root, "Policy", readPolicy), f.assume(root)
	f.check(f.service, c, nil)
	for _, node := range []*Service{f.service, f.otherNode(ring(t, 1))} {
		f.check(node, &credentials{AccessKeyID: other.AccessKeyID, SessionToken: c.SessionToken}, errInvalidToken)
		f.check(node, &credentials{AccessKeyID: root.AccessKeyID, SessionToken: c.SessionToken}, errStrayToken)
	}
	raw, err := tokenEncoding.DecodeString(c.SessionToken)
	f.must(err)
	end := len(raw) - checksumSize
	for i := range raw {
		f.check(f.service, &credentials{AccessKeyID: c.AccessKeyID, SessionToken: tokenEncoding.EncodeToString(raw[:i])}, signature.InvalidToken)
		changed := append([]byte(nil), raw...)
		changed[i] ^= 1
		f.check(f.service, &credentials{AccessKeyID: c.AccessKeyID, SessionToken: tokenEncoding.EncodeToString(changed)}, signature.InvalidToken)
		binary.BigEndian.PutUint32(changed[end:], f.service.checksum(c.AccessKeyID, changed[:end]))
		if _, err := f.service.SessionCredential(t.Context(), c.AccessKeyID, tokenEncoding.EncodeToString(changed)); err == nil && i < end {
			t.Errorf("byte %d is not authenticated", i)
		}
	}
}

func TestListClaimsNeedVersion8(t *testing.T) {
	for v, want := range map[metadata.Version]int{metadata.Version7: 0, metadata.Version8: 2} {
		f := fixtureAt(t, v)
		f.addRole(map[string]string{"sub": "pod"})
		plain := f.service.WebIdentity
		f.service.WebIdentity = verifierFunc(func(ctx context.Context, token, role string) (oidc.WebIdentity, error) {
			who, err := plain.Verify(ctx, token, "", role)
			who.Lists = map[string][]string{"groups": {"staff", "interns"}}
			return who, err
		})
		c := f.granted(f.send(post(form(assumeRoleWithWebIdentity, "WebIdentityToken", "good"))))
		credential, err := f.service.SessionCredential(t.Context(), c.AccessKeyID, c.SessionToken)
		if f.must(err); len(credential.Identity.Lists["groups"]) != want {
			t.Errorf("version %d: lists %q", v, credential.Identity.Lists)
		}
	}
}
