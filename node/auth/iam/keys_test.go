package iam_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/iam"
)

const longSecret = "sixteen-bytes-ok"

func TestInvalidKeysAreRefused(t *testing.T) {
	s := newService(t)
	for _, tc := range []struct {
		spec iam.KeySpec
		says string
	}{
		{iam.KeySpec{Bucket: "*"}, "invalid bucket name"},
		{iam.KeySpec{Bucket: "media/app"}, "invalid bucket name"},
		{iam.KeySpec{Prefix: "app/"}, "require a bucket"},
		{iam.KeySpec{Access: iam.ReadOnly}, "require a bucket"},
		{iam.KeySpec{Bucket: "media", Access: 9}, "unknown kind"},
		{iam.KeySpec{Bucket: "media", Prefix: "\xff"}, "UTF-8"},
		{iam.KeySpec{Bucket: "media", Prefix: strings.Repeat("x", 1025)}, "1024"},
		{iam.KeySpec{Bucket: "media", Scope: document("Allow", "*")}, "cannot be combined"},
		{iam.KeySpec{Scope: []byte{}}, "scope was rejected"},
		{iam.KeySpec{Scope: []byte(`{"Statement":[]}`)}, "scope was rejected"},
		{iam.KeySpec{Scope: document("Allow", strings.Repeat("x", metadata.MaxPolicySize))}, "at most 20480"},
		{iam.KeySpec{Expires: time.Now().Add(-time.Minute)}, "in the past"},
		{iam.KeySpec{Expires: time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)}, "9999"},
		{iam.KeySpec{Description: "two\nlines"}, "one line"},
		{iam.KeySpec{Description: strings.Repeat("x", 257)}, "256"},
		{iam.KeySpec{ID: "app"}, "both"},
		{iam.KeySpec{Secret: longSecret}, "both"},
		{iam.KeySpec{ID: rootKey, Secret: longSecret}, "root key"},
		{iam.KeySpec{ID: "ASIAEXAMPLE", Secret: longSecret}, "temporary"},
		{iam.KeySpec{ID: "app", Secret: longSecret[1:]}, "allow_short_secrets"},
		{iam.KeySpec{ID: "app", Secret: longSecret + "\n"}, "one line"},
		{iam.KeySpec{ID: "app", Secret: " " + longSecret}, "spaces"},
		{iam.KeySpec{ID: "app", Secret: strings.Repeat("s", 257)}, "at most 256"},
	} {
		tc.spec.User = iam.Root
		_, _, err := s.AddKey(t.Context(), tc.spec)
		if !errors.As(err, new(iam.InvalidError)) || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("got %v, want an InvalidError with %q", err, tc.says)
		} else if tc.spec.Secret != "" && strings.Contains(err.Error(), longSecret[1:]) {
			t.Errorf("the error reveals the secret: %v", err)
		}
	}
	for _, id := range []string{"ab", "a/b", "a:b", "a,b", "a b", "a+b", "a=b", "a%b", "-ab", "äbc", strings.Repeat("a", 129)} {
		if err := (iam.KeySpec{ID: id, Secret: longSecret}).Validate(false); !errors.As(err, new(iam.InvalidError)) {
			t.Errorf("ID %q: %v, want an InvalidError", id, err)
		}
	}
	if keys, err := s.Registry.Keys(t.Context()); len(keys) != 0 || err != nil {
		t.Errorf("Keys = %v, %v; want none", keys, err)
	}
}

func TestImportedKeys(t *testing.T) {
	s, ctx := newService(t), t.Context()
	s.AllowShortSecrets = true
	for _, secret := range []string{"short", strings.Repeat("ü", 128), "a b/c+d="} {
		addKey(t, s, iam.KeySpec{User: iam.Root, ID: "my.app_1-x", Secret: secret})
		if _, _, err := s.AddKey(ctx, iam.KeySpec{User: iam.Root, ID: "my.app_1-x", Secret: "other"}); !errors.Is(err, metadata.ErrKeyExists) {
			t.Errorf("a second import: %v, want ErrKeyExists", err)
		}
		if c := credential(t, s, "my.app_1-x"); c.Secret != secret || c.Identity != nil {
			t.Errorf("got %+v, want an ordinary key with the secret %q", c, secret)
		}
		must(t, s.DeleteKey(ctx, "my.app_1-x"))
	}
}

func TestAKeyBelongsToTheOwnerOfItsBucket(t *testing.T) {
	registry := metadatatest.New(t, metadata.Known)
	s := &iam.Service{Registry: registry, Ring: ring(t, "A"), RootKeyID: rootKey}
	user, err := s.CreateUser(t.Context(), "", "alice")
	must(t, err)
	must(t, registry.CreateBucket(t.Context(), metadata.Bucket{Name: "hers", Owner: user.ID}))
	for bucket, want := range map[string]string{"hers": user.ID, "missing": iam.Root} {
		if got := credential(t, s, addKey(t, s, iam.KeySpec{Bucket: bucket})).Owner; got != want {
			t.Errorf("bucket %s: the key belongs to %s, want %s", bucket, got, want)
		}
	}
}

func TestKeysExpireByTheClusterClock(t *testing.T) {
	s, ctx := newService(t), t.Context()
	now := time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC)
	var wrong error
	s.Clock = func() (time.Time, error) { return now, wrong }
	id := addKey(t, s, iam.KeySpec{User: iam.Root, Expires: now.Add(time.Hour)})
	if now = now.Add(time.Hour - time.Second); !works(t, s, id) {
		t.Error("the key expired early")
	}
	wrong = errors.New("the clock is far off")
	if _, ok, err := s.Credential(ctx, id); ok || !errors.Is(err, metadata.ErrUnavailable) || !works(t, s, rootKey) {
		t.Errorf("with a wrong clock: %t, %v; want ErrUnavailable, for this key only", ok, err)
	}
	now, wrong = now.Add(time.Second), nil
	if _, err := s.KeyPrincipal(ctx, id, iam.Linearizable); !errors.Is(err, iam.ErrKeyExpired) || works(t, s, id) {
		t.Errorf("at its expiry: %v, want ErrKeyExpired", err)
	}
}

func TestLimitedKeysDoNotReplaceTheRootKey(t *testing.T) {
	s, ctx := newService(t), t.Context()
	scoped := addKey(t, s, iam.KeySpec{Bucket: "media"})
	addKey(t, s, iam.KeySpec{User: iam.Root, Expires: time.Now().Add(time.Hour)})
	for what, err := range map[string]error{"key": s.SetKey(ctx, rootKey, true), "user": s.SetUser(ctx, iam.Root, true)} {
		if !errors.As(err, new(iam.RefusedError)) || !works(t, s, rootKey) {
			t.Errorf("disabling the root %s: %v, want a refusal", what, err)
		}
	}
	must(t, s.DeleteKey(ctx, scoped))
}

func TestChangesKeepTheLimitsOfAKey(t *testing.T) {
	s, ctx := newService(t), t.Context()
	expires := time.Now().Add(time.Hour).Truncate(time.Second)
	id := addKey(t, s, iam.KeySpec{Bucket: "media", Access: iam.ReadOnly, Expires: expires, Description: "web"})
	must(t, s.SetKey(ctx, id, true))
	must(t, s.SetKey(ctx, id, false))
	s.Ring = ring(t, "E", "A")
	if n, err := s.ResealKeys(ctx); n != 1 || err != nil {
		t.Fatalf("ResealKeys = %d, %v; want 1", n, err)
	}
	p, err := s.KeyPrincipal(ctx, id, iam.Recent)
	must(t, err)
	if c := p.Credential(); !allows(c, get, "media", "k") || allows(c, put, "media", "k") || !p.Key.Expires.Equal(expires) || p.Key.Description != "web" {
		t.Errorf("the key lost a limit: %+v", p.Key)
	}
}

func TestNothingIsDroppedBelowVersion7(t *testing.T) {
	s, ctx := &iam.Service{Registry: metadatatest.New(t, metadata.Version6), Ring: ring(t, "A"), RootKeyID: rootKey}, t.Context()
	user, err := s.CreateUser(ctx, "", "alice")
	must(t, err)
	key := func(spec iam.KeySpec) error {
		spec.User = user.ID
		_, _, err := s.AddKey(ctx, spec)
		return err
	}
	_, restricted := s.AddUser(ctx, iam.UserSpec{Name: "bob", Restricted: true})
	_, stored := s.PutPolicy(ctx, "p", document("Deny", "*"))
	for what, err := range map[string]error{
		"scope":           key(iam.KeySpec{Bucket: "media"}),
		"expiry":          key(iam.KeySpec{Expires: time.Now().Add(time.Hour)}),
		"description":     key(iam.KeySpec{Description: "web"}),
		"restricted user": restricted,
		"policy":          stored,
		"attach":          s.AttachPolicy(ctx, "readonly", iam.Target{User: user.ID}),
		"group":           s.CreateGroup(ctx, "staff", nil),
		"disable":         s.SetUser(ctx, user.ID, true),
		"revoke":          s.RevokeSessions(ctx, user.ID),
	} {
		if !errors.Is(err, metadata.ErrNotYet) {
			t.Errorf("%s: %v, want ErrNotYet", what, err)
		}
	}
	if keys, err := s.Registry.Keys(ctx); len(keys) != 0 || err != nil {
		t.Errorf("Keys = %v, %v; want none", keys, err)
	}
	must(t, key(iam.KeySpec{ID: "app", Secret: longSecret})) // its row has nothing new
}

func TestExpiringKeys(t *testing.T) {
	const day = 24 * time.Hour
	s, ctx := newService(t), t.Context()
	now := time.Now()
	s.Clock = func() (time.Time, error) { return now, nil }
	expect := func(want string) {
		t.Helper()
		keys, err := s.ExpiringKeys()
		var ids []string
		for _, k := range keys {
			ids = append(ids, k.ID)
		}
		if got := strings.Join(ids, " "); got != want || err != nil {
			t.Errorf("ExpiringKeys = %q, %v; want %q", got, err, want)
		}
	}
	addUser(t, s, "alice")
	expect("")
	for id, days := range map[string]time.Duration{"one": 1, "five": 5, "six": 6, "eight": 8} {
		addKey(t, s, iam.KeySpec{User: "usr-alice", ID: id, Secret: longSecret, Expires: now.Add(days * day)})
	}
	expect("one five six")
	now = now.Add(2 * day)
	expect("five six eight")
	must(t, errors.Join(s.SetKey(ctx, "five", true), s.DeleteKey(ctx, "six")))
	expect("eight")
	must(t, s.SetUser(ctx, "usr-alice", true))
	expect("")
}

// withoutKeyList fails the test if all keys are read.
type withoutKeyList struct {
	iam.Registry
	t *testing.T
}

func (r withoutKeyList) Keys(context.Context) ([]metadata.AccessKey, error) {
	r.t.Error("all keys were read")
	return nil, nil
}

func TestWorkOnOneKeyOrUserReadsNoOtherKeys(t *testing.T) {
	s, ctx := newService(t), t.Context()
	const user = "usr-guest"
	own, second := addUser(t, s, "guest"), addKey(t, s, iam.KeySpec{User: iam.Root})
	s.Registry = withoutKeyList{s.Registry, t}
	for owner, want := range map[string][]string{user: {own}, iam.Root: {second, rootKey}} {
		keys, err := s.KeysOf(ctx, owner)
		if err != nil || !slices.EqualFunc(keys, want, func(k metadata.AccessKey, id string) bool { return k.ID == id }) {
			t.Errorf("the keys of %s: %+v, %v", owner, keys, err)
		}
	}
	must(t, errors.Join(s.SetKey(ctx, own, true), s.DeleteKey(ctx, own), s.SetKey(ctx, rootKey, true)))
	if err := s.DeleteKey(ctx, second); !errors.As(err, new(iam.RefusedError)) {
		t.Errorf("deleting the last key of root: %v", err)
	}
}
