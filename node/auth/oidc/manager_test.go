package oidc

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/iam"
)

func wantInvalid(t *testing.T, err error, text string) {
	t.Helper()
	if !errors.As(err, new(iam.InvalidError)) && !errors.Is(err, metadata.ErrInvalid) || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v, want an error about %q", err, text)
	}
}

func TestInvalidProviders(t *testing.T) {
	s := newSigner(t, "one")
	private, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{s.public(), {Key: s.key}}})
	check(t, err)
	type provider = metadata.Provider
	for text, change := range map[string]func(*provider){
		"provider name":           func(p *provider) { p.Name = "a b" },
		"an audience or a client": func(p *provider) { p.Audiences = nil },
		"invalid audience":        func(p *provider) { p.Audiences = []string{""} },
		"issuer must be a URL":    func(p *provider) { p.Issuer = "idp.invalid" },
		"must be a URL such as":   func(p *provider) { p.Issuer += "\r" },
		"issuer must use HTTPS":   func(p *provider) { p.Issuer = "HTTP://idp.invalid" },
		"password":                func(p *provider) { p.Issuer = "https://me:hunter2@idp.invalid" },
		"without a query":         func(p *provider) { p.Issuer += discoveryPath },
		"jwks_url must use HTTPS": func(p *provider) { p.JWKSURL = "http://idp.invalid/keys" },
		"token_file needs HTTPS":  func(p *provider) { p.JWKSURL, p.AllowHTTP, p.TokenFile = "http://idp.invalid/keys", true, "/token" },
		"internal_url must use":   func(p *provider) { p.InternalURL = "http://idp.invalid" },
		"as the nodes reach it":   func(p *provider) { p.InternalURL = p.Issuer + discoveryPath },
		"internal_url cannot":     func(p *provider) { p.InternalURL, p.JWKS = p.Issuer, keySet(t, s) },
		"need client_id":          func(p *provider) { p.Scopes = []string{"groups"} },
		"client_id must not":      func(p *provider) { p.ClientID = "a\n" },
		"client_id cannot":        func(p *provider) { p.ClientID, p.JWKS = "a", keySet(t, s) },
		"ends in client-secret":   func(p *provider) { p.ClientID, p.ClientSecretFile = "a", "/client-secret/../hunter2" },
		"invalid scope":           func(p *provider) { p.ClientID, p.Scopes = "a", []string{"groups,roles"} },
		"absolute paths":          func(p *provider) { p.CAFile = "ca.crt" },
		"invalid claim name":      func(p *provider) { p.Claims = []string{" email"} },
		"policy variable":         func(p *provider) { p.Claims = []string{"a/b"} },
		"cannot be combined":      func(p *provider) { p.JWKS, p.CAFile = keySet(t, s), "/ca.crt" },
		"not valid JSON":          func(p *provider) { p.JWKS = []byte("-----BEGIN") },
		"no usable signing key":   func(p *provider) { p.JWKS = keySet(t) },
		"private or symmetric":    func(p *provider) { p.JWKS = private },
		"symmetric key":           func(p *provider) { p.JWKS = []byte(`{"keys":[{"kty":"oct","k":"hunter2"}]}`) },
	} {
		p := provider{Name: "idp", Issuer: "https://idp.invalid", Audiences: []string{"partstore"}}
		change(&p)
		_, err := BuildProvider(p)
		wantInvalid(t, err, text)
	}
}

func TestInvalidRoles(t *testing.T) {
	for text, change := range map[string]func(*RoleSpec){
		"role name":          func(r *RoleSpec) { r.Name = "a/b" },
		"usr-":               func(r *RoleSpec) { r.Name = "usr-a" },
		"root":               func(r *RoleSpec) { r.Name = "root" },
		"provider name":      func(r *RoleSpec) { r.Provider = "" },
		"one trust rule":     func(r *RoleSpec) { r.Rules = nil },
		"rule 2 is empty":    func(r *RoleSpec) { r.Rules = append(r.Rules, nil) },
		"pattern":            func(r *RoleSpec) { r.Rules[0]["sub"] = "" },
		"invalid claim name": func(r *RoleSpec) { r.Rules[0][""] = "x" },
		"2048 bytes":         func(r *RoleSpec) { r.Rules[0]["sub"] = strings.Repeat("x", 2048) },
		"not 14m59s":         func(r *RoleSpec) { r.MaxDuration = 899 * time.Second },
		"not 12h0m1s":        func(r *RoleSpec) { r.MaxDuration = 43201 * time.Second },
	} {
		r := RoleSpec{Name: "app", Provider: "idp", Rules: []metadata.TrustRule{{"sub": "alice"}}}
		change(&r)
		_, err := BuildRole(r)
		wantInvalid(t, err, text)
	}
}

func TestWhichChangesRevokeSessions(t *testing.T) {
	f := newFixture(t)
	seen := map[metadata.Epoch]bool{}
	revoked := func(role string, want bool) {
		t.Helper()
		row, err := f.manager.Role(t.Context(), role)
		check(t, err)
		if seen[row.Epoch] == want {
			t.Errorf("%s has a new epoch: %t, want %t", role, !want, want)
		}
		seen[row.Epoch] = true
	}
	own := f.settings
	f.settings.Name, f.settings.Issuer = "other", "https://other.invalid"
	f.putProvider(Created)
	f.putRole(Created, "foreign", metadata.TrustRule{"sub": "*"})
	f.settings = own
	f.putRole(Created, "second", metadata.TrustRule{"sub": "*"})
	for _, role := range []string{"app", "second", "foreign"} {
		revoked(role, true)
	}

	type provider = metadata.Provider
	for _, change := range []func(*provider){
		func(p *provider) { p.Issuer = "https://idp.invalid" },
		func(p *provider) { p.AllowHTTP = false },
		func(p *provider) { p.Audiences = []string{"b", "a"} },
		func(p *provider) { p.Claims = []string{"email"} },
		func(p *provider) { p.InternalURL = "https://internal.invalid" },
		func(p *provider) { p.InternalURL = "" },
		func(p *provider) { p.CAFile = "/ca" },
		func(p *provider) { p.TokenFile = "/token" },
		func(p *provider) { p.JWKSURL = "https://idp.invalid/keys" },
		func(p *provider) { p.CAFile, p.TokenFile, p.JWKSURL, p.JWKS = "", "", "", keySet(t, f.signer) },
		func(p *provider) { p.JWKS = keySet(t, newSigner(t, "two")) },
	} {
		change(&f.settings)
		f.putProvider(UpdatedAndRevoked)
		revoked("app", true)
		revoked("second", true)
		revoked("foreign", false)
	}
	f.settings.Audiences, f.settings.Claims, f.settings.JWKS = []string{"a", "b", "a"}, []string{"sub", "email"}, append(f.settings.JWKS, '\n')
	f.putProvider(Unchanged)
	f.putRole(Unchanged, "app", metadata.TrustRule{"sub": "alice"})
	revoked("app", false)

	spec := RoleSpec{Name: "app", Provider: "idp", Rules: []metadata.TrustRule{{"sub": "alice"}}}
	for _, c := range []struct {
		change func()
		want   Outcome
	}{
		{func() { spec.Policies = []string{"readonly"} }, Updated},
		{func() { spec.MaxDuration = time.Hour }, Unchanged},
		{func() { spec.MaxDuration = 15 * time.Minute }, UpdatedAndRevoked},
		{func() { spec.Rules[0]["sub"] = "bob" }, UpdatedAndRevoked},
		{func() { spec.Provider = "other" }, UpdatedAndRevoked},
		{func() { check(t, f.manager.DeleteRole(t.Context(), "app")) }, Created},
	} {
		c.change()
		if got, err := f.manager.PutRole(t.Context(), spec); err != nil || got != c.want {
			t.Errorf("%+v: outcome %d, want %d: %v", spec, got, c.want, err)
		}
		revoked("app", c.want == UpdatedAndRevoked || c.want == Created)
	}
}

func TestRefusedChanges(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	want := func(err, target error) {
		t.Helper()
		if !errors.Is(err, target) {
			t.Errorf("got %v, want %v", err, target)
		}
	}
	rules := []metadata.TrustRule{{"sub": "*"}}
	check(t, f.manager.Registry.CreateUser(ctx, metadata.User{ID: "usr-bob", Name: "bob", Restricted: true}))
	if _, err := f.manager.PutRole(ctx, RoleSpec{Name: "bob", Provider: "idp", Rules: rules}); !errors.As(err, new(iam.RefusedError)) {
		t.Errorf("a user became a role: %v", err)
	}
	want(f.manager.DeleteRole(ctx, "bob"), ErrRoleNotFound)
	_, err := f.manager.PutRole(ctx, RoleSpec{Name: "app", Provider: "absent", Rules: rules})
	want(err, metadata.ErrProviderNotFound)
	twin := f.settings
	twin.Name = "twin"
	_, err = f.manager.PutProvider(ctx, twin)
	want(err, metadata.ErrIssuerTaken)
	_, err = Manager{metadatatest.New(t, metadata.Version6)}.PutProvider(ctx, twin)
	want(err, metadata.ErrNotYet)

	want(f.manager.DeleteProvider(ctx, "idp"), metadata.ErrProviderInUse)
	f.verify(f.token(nil), "app", nil)
	check(t, f.manager.DeleteRole(ctx, "usr-app"))
	f.verify(f.token(nil), "app", errNotTrusted)
	check(t, f.manager.DeleteProvider(ctx, "idp"))
	f.verify(f.token(nil), "app", errInvalid)
}

func TestConcurrentPutsAllSucceed(t *testing.T) {
	f := newFixture(t)
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			_, providerErr := f.manager.PutProvider(t.Context(), metadata.Provider{Name: "new", Issuer: "https://idp.invalid", Audiences: []string{fmt.Sprint(i)}})
			_, roleErr := f.manager.PutRole(t.Context(), RoleSpec{Name: "new", Provider: "new", Rules: []metadata.TrustRule{{"sub": fmt.Sprint(i)}}})
			if err := errors.Join(providerErr, roleErr); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
}
