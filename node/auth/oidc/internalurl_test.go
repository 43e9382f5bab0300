package oidc

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestInternalURL(t *testing.T) {
	public := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the node requested %s at the public URL", r.URL)
	}))
	defer public.Close()
	for _, publishesInternal := range []bool{false, true} {
		f := newUserInfoFixture(t)
		f.settings.Issuer, f.settings.InternalURL = public.URL+"/realm", f.settings.Issuer
		f.putProvider(UpdatedAndRevoked)
		base := f.settings.Issuer
		if publishesInternal {
			base = f.settings.InternalURL
		}
		f.document = map[string]any{
			"issuer": base, "jwks_uri": base + "/keys", "authorization_endpoint": base + "/auth",
			"token_endpoint": base + "/token", "userinfo_endpoint": base + "/userinfo",
		}
		f.respond = func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("X-Forwarded-Proto") + "://" + r.Header.Get("X-Forwarded-Host"); got != public.URL {
				t.Errorf("the provider is told the address %s", got)
			}
			f.issueToken(w, r)
		}
		if address, _, err := f.verifier.StartSignIn(t.Context(), consoleURL, "idp"); !strings.HasPrefix(address, public.URL+"/realm/auth?") {
			t.Errorf("the browser goes to %q: %v", address, err)
		}
		f.mustSignIn()
		f.verify(f.token(claims{"groups": "ops"}), "app", nil)
		f.verify(f.token(claims{"groups": "ops", "iss": f.settings.InternalURL}), "app", errInvalid)
	}
}

func TestRebase(t *testing.T) {
	for address, want := range map[string]string{
		"":                                "",
		"https://a.invalid/app/keys?x=1":  "http://b.invalid/in/keys?x=1",
		"https://a.invalid:443/token":     "http://b.invalid/token",
		"https://a.invalid/apple":         "http://b.invalid/apple",
		"https://a.invalid.test/app/keys": "https://a.invalid.test/app/keys",
	} {
		if got := rebase(address, "https://a.invalid/app/", "http://b.invalid/in"); got != want {
			t.Errorf("%q became %q, want %q", address, got, want)
		}
	}
}
