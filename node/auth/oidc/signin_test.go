package oidc

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/metadata"
)

const (
	consoleURL   = "https://console.example"
	clientSecret = "hunter2+/ %&"
)

// signInFixture makes the fixture's provider a confidential client. Tests change its fields before they sign in.
type signInFixture struct {
	*fixture
	document    map[string]any // discovery
	changes     claims         // to the ID token
	respond     http.HandlerFunc
	userInfo    string // the response of that endpoint; empty for a failure
	userInfos   atomic.Int64
	asked       url.Values // the last authorization request
	discoveries atomic.Int64
	exchanges   atomic.Int64
}

func newSignInFixture(t *testing.T) *signInFixture {
	f, mux := &signInFixture{fixture: newFixture(t)}, http.NewServeMux()
	mux.HandleFunc(discoveryPath, func(w http.ResponseWriter, _ *http.Request) {
		f.discoveries.Add(1)
		json.NewEncoder(w).Encode(f.document)
	})
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		f.exchanges.Add(1)
		f.respond(w, r)
	})
	mux.HandleFunc("GET /userinfo", func(w http.ResponseWriter, r *http.Request) {
		f.userInfos.Add(1)
		if f.userInfo == "" || r.Header.Get("Authorization") != "Bearer hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, f.userInfo)
	})
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) { w.Write(keySet(t, f.signer)) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	f.respond, f.document = f.issueToken, map[string]any{
		"issuer": server.URL, "jwks_uri": f.settings.Issuer + "/keys",
		"authorization_endpoint": server.URL + "/auth?tenant=a", "token_endpoint": server.URL + "/token",
	}
	f.settings.Issuer, f.settings.ClientID, f.settings.Scopes = server.URL, "console", []string{"groups", "openid"}
	f.settings.ClientSecretFile = filepath.Join(t.TempDir(), "idp-client-secret")
	f.writeSecret(clientSecret + "\n")
	f.putProvider(UpdatedAndRevoked)
	return f
}

func (f *signInFixture) writeSecret(text string) {
	check(f.t, os.WriteFile(f.settings.ClientSecretFile, []byte(text), 0o600))
}

func (f *signInFixture) issueToken(w http.ResponseWriter, r *http.Request) {
	id, secret := r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	if user, password, ok := r.BasicAuth(); ok && f.document["token_endpoint_auth_methods_supported"] == nil {
		id = user
		secret, _ = url.QueryUnescape(password)
	}
	challenge := sha256.Sum256([]byte(r.PostFormValue("code_verifier")))
	switch {
	case id != "console" || f.settings.ClientSecretFile != "" && secret != clientSecret:
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"error": "invalid_client", "error_description": %q}`, secret)
	case r.PostFormValue("code") != "good" || r.PostFormValue("redirect_uri") != f.asked.Get("redirect_uri") ||
		base64.RawURLEncoding.EncodeToString(challenge[:]) != f.asked.Get("code_challenge"):
		http.Error(w, `{"error": "invalid_grant"}`, http.StatusBadRequest)
	default:
		c := claims{"aud": "console", "nonce": f.asked.Get("nonce")}
		maps.Copy(c, f.changes)
		fmt.Fprintf(w, `{"id_token": %q, "access_token": "hunter2"}`, f.token(c))
	}
}

// signIn runs the whole flow. change may alter what the browser brings back.
func (f *signInFixture) signIn(change func(*Callback)) ([]WebIdentity, error) {
	address, pending, err := f.verifier.StartSignIn(f.t.Context(), consoleURL, "idp")
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(address)
	check(f.t, err)
	f.asked = u.Query()
	back := Callback{Provider: "idp", State: f.asked.Get("state"), Code: "good"}
	if change != nil {
		change(&back)
	}
	return f.verifier.FinishSignIn(f.t.Context(), consoleURL, pending, back)
}

func (f *signInFixture) mustSignIn() []WebIdentity {
	f.t.Helper()
	choices, err := f.signIn(nil)
	if err != nil {
		f.t.Fatalf("%v; log:\n%s", err, &f.log)
	}
	return choices
}

func TestSignInOffersEveryRoleThatTrustsTheUser(t *testing.T) {
	f := newSignInFixture(t)
	f.putRole(Created, "ops", metadata.TrustRule{"groups": "ops"})
	f.putRole(Created, "other", metadata.TrustRule{"groups": "other"})
	f.changes = claims{"groups": []string{"ops"}, "email": "alice@example.com", "aud": []string{"wiki", "console"}, "azp": "console"}
	got := f.mustSignIn()
	if len(got) != 2 || got[0].Role.Name != "app" || got[1].Role.Name != "ops" || got[1].Subject != "alice" || got[1].DisplayName != "alice@example.com" {
		t.Errorf("got %+v", got)
	}
	for name, want := range map[string]string{
		"tenant": "a", "response_type": "code", "client_id": "console", "scope": "openid profile email groups",
		"redirect_uri": consoleURL + "/oidc/callback/idp", "code_challenge_method": "S256",
	} {
		if f.asked.Get(name) != want {
			t.Errorf("%s is %q, want %q", name, f.asked.Get(name), want)
		}
	}
	first := f.asked
	f.mustSignIn()
	for _, name := range []string{"state", "nonce", "code_challenge"} {
		if first.Get(name) == f.asked.Get(name) {
			t.Errorf("two sign-ins have the same %s", name)
		}
	}
	f.verify(f.token(claims{"aud": "console"}), "app", ErrInvalidIdentityToken) // the client ID is not an audience for STS
}

func TestSignInWithOtherKindsOfClient(t *testing.T) {
	f := newSignInFixture(t)
	f.document["token_endpoint_auth_methods_supported"] = []string{"client_secret_post"}
	f.mustSignIn()
	f.settings.ClientSecretFile, f.settings.Audiences = "", nil
	f.putProvider(UpdatedAndRevoked)
	f.mustSignIn()
}

func TestSignInRefusesBadCallbacks(t *testing.T) {
	f := newSignInFixture(t)
	f.document["authorization_response_iss_parameter_supported"] = true
	for _, c := range []struct {
		want   string
		change func(*Callback)
	}{
		{"does not belong", func(b *Callback) { b.State = "" }},
		{"does not belong", func(b *Callback) { b.State, b.Error = "other", "crafted" }},
		{"another identity provider", func(b *Callback) { b.Provider = "other" }},
		{"another identity provider", func(b *Callback) { b.Issuer = "https://other.invalid" }},
		{"does not name its issuer", func(*Callback) {}},
		{"idp did not sign you in: access_denied", func(b *Callback) { b.Error = "access_denied" }},
		{"No consent (access_denied)", func(b *Callback) { b.Error, b.ErrorDescription = "access_denied", "No consent" }},
		{"no authorization code", func(b *Callback) { b.Code = "" }},
		{"no longer offered", func(*Callback) {
			f.settings.ClientID, f.settings.ClientSecretFile, f.settings.Scopes = "", "", nil
			f.putProvider(UpdatedAndRevoked)
		}},
		{"no longer offered", nil},
	} {
		_, err := f.signIn(c.change)
		f.wantRefusal(err, c.want, false)
	}
	_, _, err := f.verifier.StartSignIn(t.Context(), consoleURL, "absent")
	f.wantRefusal(err, "no longer offered", false)
	if names, err := f.verifier.SignInProviders(t.Context()); err != nil || len(names) > 0 || f.exchanges.Load() > 0 {
		t.Errorf("%q are offered, and %d codes were sent: %v", names, f.exchanges.Load(), err)
	}
}

func (f *signInFixture) wantRefusal(err error, text string, outage bool) {
	f.t.Helper()
	if got, ok := errors.AsType[*SignInError](err); !ok || !strings.Contains(got.Message, text) || got.Outage != outage {
		f.t.Errorf("got %#v, want %q with outage %v; log:\n%s", err, text, outage, &f.log)
	}
	if strings.Contains(fmt.Sprint(err), "127.0.0.1") || strings.Contains(fmt.Sprint(err, &f.log), "hunter2") {
		f.t.Errorf("an address or the client secret is disclosed: %v\n%s", err, &f.log)
	}
}

func TestSignInRefusesBadTokens(t *testing.T) {
	f := newSignInFixture(t)
	for _, c := range []struct {
		logged  string
		changes claims
	}{
		{"nonce", claims{"nonce": nil}},
		{"nonce", claims{"nonce": "other"}},
		{"nonce", claims{"nonce": []string{"a"}}},
		{"audience", claims{"aud": "partstore"}},
		{"audience", claims{"aud": "account", "azp": "console"}},
		{"azp", claims{"azp": "wiki"}},
		{"azp", claims{"aud": []string{"console", "wiki"}}},
		{"different provider", claims{"iss": "https://other.invalid"}},
		{"has expired", claims{"exp": clusterTime.Unix() - 1}},
		{"no sub", claims{"sub": nil}},
	} {
		f.changes = c.changes
		_, err := f.signIn(nil)
		f.wantRefusal(err, "ID token from idp is invalid", false)
		f.logged(c.logged)
	}
	f.changes = claims{"sub": "u-17", "preferred_username": "bob"}
	_, err := f.signIn(nil)
	f.wantRefusal(err, "No role allows the account bob", false)
	_, err = f.signIn(func(b *Callback) { b.Code = "used" })
	f.wantRefusal(err, "refused the authorization code", false)
	f.changes, f.signer = nil, newSigner(t, "one")
	_, err = f.signIn(nil)
	f.wantRefusal(err, "ID token from idp is invalid", false)
	f.logged("no signing key")
}

func TestSignInReportsABrokenProvider(t *testing.T) {
	respond := func(status int, body string) func(*signInFixture) {
		return func(f *signInFixture) {
			f.respond = func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Location", "/token")
				http.Error(w, body, status)
			}
		}
	}
	for logged, change := range map[string]func(*signInFixture){
		"authorization_endpoint": func(f *signInFixture) { f.document["authorization_endpoint"] = "javascript://host/%0aalert(1)" },
		"token_endpoint":         func(f *signInFixture) { delete(f.document, "token_endpoint") },
		"names the issuer":       func(f *signInFixture) { f.document["issuer"] = "https://other.invalid" },
		"signing keys":           func(f *signInFixture) { f.serve(http.NotFound) },
		"invalid_client":         func(f *signInFixture) { f.writeSecret("hunter2") },
		"only the secret":        func(f *signInFixture) { f.writeSecret("hunter2\nhunter2") },
		"cannot read client":     func(f *signInFixture) { os.Remove(f.settings.ClientSecretFile) },
		"status 307":             respond(http.StatusTemporaryRedirect, ""),
		"status 500":             respond(http.StatusInternalServerError, `{"error": "hunter2"}`),
		"not return an ID token": respond(http.StatusOK, `{"access_token": "hunter2"}`),
		"at most 1 MiB":          respond(http.StatusOK, `{"id_token": "`+strings.Repeat("a", maxResponseSize)+`"}`),
	} {
		f := newSignInFixture(t)
		change(f)
		_, err := f.signIn(nil)
		f.wantRefusal(err, "idp is unreachable or misconfigured", true)
		f.logged(logged)
	}
}

func TestStartingASignInRarelyContactsTheProvider(t *testing.T) {
	f := newSignInFixture(t)
	start := func(works bool, discoveries int64) {
		t.Helper()
		for range 3 {
			if _, _, err := f.verifier.StartSignIn(t.Context(), consoleURL, "idp"); (err == nil) != works || f.discoveries.Load() != discoveries {
				t.Fatalf("%d discoveries, want %d: %v", f.discoveries.Load(), discoveries, err)
			}
		}
	}
	f.document["issuer"] = ""
	start(false, 1)
	f.document["issuer"] = f.settings.Issuer
	f.wait(failedEndpointsTTL)
	start(true, 2)
	f.wait(endpointsTTL)
	start(true, 3)
}
