package oidc

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// newUserInfoFixture makes the role trust a group that only UserInfo names.
func newUserInfoFixture(t *testing.T) *signInFixture {
	f := newSignInFixture(t)
	f.document["userinfo_endpoint"] = f.settings.Issuer + "/userinfo"
	f.userInfo = `{"sub": "alice", "groups": ["ops"], "name": "Alice", "org": {"id": 7}}`
	f.settings.Claims = []string{"groups", "org.id"}
	f.putProvider(UpdatedAndRevoked)
	f.putRole(UpdatedAndRevoked, "app", metadata.TrustRule{"groups": "ops"})
	return f
}

func TestUserInfoSuppliesOnlyMissingClaims(t *testing.T) {
	f := newUserInfoFixture(t)
	if who := f.mustSignIn()[0]; who.DisplayName != "Alice" || who.Claims["org.id"] != "7" || !slices.Equal(who.Lists["groups"], []string{"ops"}) {
		t.Errorf("got %+v", who)
	}
	f.changes = claims{"groups": []string{"interns"}}
	_, err := f.signIn(nil)
	f.wantRefusal(err, "No role allows", false)
	f.changes = claims{"groups": []string{"ops"}, "org": claims{"id": 1}}
	f.mustSignIn()
	f.changes = claims{"nonce": "other"}
	_, err = f.signIn(nil)
	f.wantRefusal(err, "is invalid", false)
	if got := f.userInfos.Load(); got != 2 {
		t.Errorf("%d requests, want none for a complete or invalid token", got)
	}
}

func TestFailedUserInfoLeavesClaimsUnknown(t *testing.T) {
	f := newUserInfoFixture(t)
	for _, c := range []struct{ body, logged string }{
		{"", "status 401"},
		{`{"sub": "bob", "groups": ["ops"]}`, "describes the subject"},
		{`{"groups": ["ops"]}`, "describes the subject"},
		{"null", "describes the subject"},
		{"hunter2", "JSON object"},
		{strings.Repeat(" ", maxUserInfoSize) + f.userInfo, "at most 256 KiB"},
	} {
		f.userInfo = c.body
		_, err := f.signIn(nil)
		f.wantRefusal(err, "unreachable or misconfigured", true)
		f.logged(c.logged)
	}
	f.putRole(Created, "own", metadata.TrustRule{"sub": "alice"})
	if got := f.mustSignIn(); len(got) != 1 || got[0].Role.Name != "own" || len(got[0].Lists) > 0 {
		t.Errorf("got %+v, want one role and no claim that is known to be missing", got)
	}
}

func TestUserInfoForSTS(t *testing.T) {
	f := newUserInfoFixture(t)
	sum := sha256.Sum256([]byte("hunter2"))
	bound := claims{"at_hash": base64.RawURLEncoding.EncodeToString(sum[:16])}
	for _, c := range []struct {
		changes claims
		access  string
		want    error
	}{
		{nil, "hunter2", nil},
		{bound, "hunter2", nil},
		{bound, "other", errInvalid},
		{nil, "", errNotTrusted},
		{claims{"sub": "bob"}, "hunter2", errUnreachable},
	} {
		if _, err := f.verifier.Verify(t.Context(), f.token(c.changes), c.access, "app"); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
