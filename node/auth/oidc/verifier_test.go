package oidc

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/partstore/partstore/metadata"
)

func TestAValidTokenGetsItsRoleAndVariables(t *testing.T) {
	f := newFixture(t)
	f.settings.Audiences = []string{"partstore", "backup"}
	f.settings.Claims = []string{"kubernetes.io.namespace", "uid", "groups", "absent"}
	f.putProvider(UpdatedAndRevoked)
	f.fetched(0)

	who := f.verify(f.token(claims{
		"aud": []string{"other", "backup"}, "kubernetes.io": claims{"namespace": "logs"}, "uid": int64(9007199254740993),
		"groups": []string{"staff"}, "name": "not listed", "nbf": clusterTime.Unix() + 60,
	}), "app", nil)
	role, err := f.manager.Role(t.Context(), "app")
	check(t, err)
	if who.Role != role || who.Subject != "alice" || who.Audience != "backup" || who.Provider != f.settings.Issuer || who.MaxDuration != time.Hour {
		t.Errorf("got %+v", who)
	}
	if want := map[string]string{"sub": "alice", "kubernetes.io.namespace": "logs", "uid": "9007199254740993"}; !maps.Equal(who.Claims, want) {
		t.Errorf("variables %v, want %v", who.Claims, want)
	}
}

func unsigned(header string, payload []byte) string {
	return base64.RawURLEncoding.EncodeToString([]byte(header)) + "." + base64.RawURLEncoding.EncodeToString(payload) + "."
}

func TestInvalidTokensGetOneErrorAndTheLogHasTheCause(t *testing.T) {
	f := newFixture(t)
	valid := strings.Split(f.token(nil), ".")
	der, err := x509.MarshalPKIXPublicKey(f.signer.public().Key)
	check(t, err)
	hmac := func(secret []byte) string { return f.tokenOf(signer{"one", jose.HS256, secret}) }
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a URL from a token was fetched") }))
	defer other.Close()
	stranger := newSigner(t, "one")

	for name, c := range map[string]struct{ token, cause string }{
		"empty":              {"", "not a signed JWT"},
		"opaque":             {"an-opaque-access-token", "not a signed JWT"},
		"JSON serialization": {`{"protected":"` + valid[0] + `","payload":"` + valid[1] + `","signature":"` + valid[2] + `"}`, "not a signed JWT"},
		"payload is a list":  {f.signer.sign(t, []byte("[]"), nil), "not a JSON object"},
		"text after payload": {f.signer.sign(t, append(f.payload(nil), "{}"...), nil), "unmarshal"},
		"none":               {unsigned(`{"alg":"none"}`, f.payload(nil)), "algorithm"},
		"None":               {unsigned(`{"alg":"None"}`, f.payload(nil)), "algorithm"},
		"no signature":       {valid[0] + "." + valid[1] + ".", "no signing key"},
		"HS256":              {hmac([]byte(strings.Repeat("s", 32))), "HS256"},
		"HS256, public DER":  {hmac(der), "HS256"},
		"HS256, public PEM":  {hmac(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})), "HS256"},
		"changed payload":    {unsigned(`{"alg":"ES256","kid":"one"}`, f.payload(claims{"x": 1})) + valid[2], "no signing key"},
		"another key":        {f.tokenOf(stranger), "no signing key"},
		"key in the header":  {stranger.sign(t, f.payload(nil), map[jose.HeaderKey]any{"jwk": stranger.public(), "jku": other.URL, "x5u": other.URL}), "no signing key"},
		"forged and expired": {stranger.sign(t, f.payload(claims{"exp": 1}), nil), "no signing key"},
		"another issuer":     {f.token(claims{"iss": other.URL}), "no provider has the issuer"},
		"issuer with slash":  {f.token(claims{"iss": f.settings.Issuer + "/"}), "no provider has the issuer"},
		"no issuer":          {f.token(claims{"iss": nil}), "no provider has the issuer"},
		"another audience":   {f.token(claims{"aud": []string{"Partstore", "vault"}}), "vault"},
		"no audience":        {f.token(claims{"aud": nil}), "audience"},
		"no exp":             {f.token(claims{"exp": nil}), "no exp"},
		"exp is a word":      {f.token(claims{"exp": "never"}), "unmarshal"},
		"another spelling":   {f.token(claims{"aud": nil, "Aud": "partstore"}), "confused with aud"},
		"not yet valid":      {f.token(claims{"nbf": clusterTime.Unix() + 301}), "nbf"},
		"no subject":         {f.token(claims{"sub": nil}), "no sub"},
		"long subject":       {f.token(claims{"sub": strings.Repeat("s", maxVariablesSize)}), "the limit is 1024"},
	} {
		t.Log(name)
		f.verify(c.token, "app", errInvalid)
		f.logged(c.cause)
	}
	f.verify(f.token(claims{"exp": clusterTime.Unix() - 1}), "app", ErrExpiredIdentityToken)
	f.logged("alice")
	f.verify(strings.Join(valid, "."), "app", nil)

	f.verifier.clock = func() (time.Time, error) { return time.Time{}, metadata.ErrUnavailable }
	f.verify(f.token(nil), "app", metadata.ErrUnavailable)
}

func TestAlgorithmsAndKeys(t *testing.T) {
	f := newFixture(t)
	strong, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	weak, err := rsa.GenerateKey(rand.Reader, 1024)
	check(t, err)
	p384, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	check(t, err)
	_, ed, err := ed25519.GenerateKey(rand.Reader)
	check(t, err)
	accepted := []signer{{"rs", jose.RS256, strong}, {"ps", jose.PS512, strong}, {"es", jose.ES384, p384}, {"ed", jose.EdDSA, ed}, newSigner(t, "")}
	refused := []signer{{"weak", jose.RS256, weak}, newSigner(t, "encrypts"), newSigner(t, "other-algorithm")}
	set := strings.NewReplacer(
		`[`, `[{"kty":"future"},7,`, `"kid":"encrypts"`, `"kid":"encrypts","use":"enc"`, `"kid":"other-algorithm"`, `"kid":"other-algorithm","alg":"ES384"`,
	).Replace(string(keySet(t, append(accepted, refused...)...)))
	f.serve(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(set)) })
	for _, s := range accepted {
		f.verify(f.tokenOf(s), "app", nil)
	}
	for _, s := range refused {
		f.verify(f.tokenOf(s), "app", ErrInvalidIdentityToken)
	}
}

func TestTrustRules(t *testing.T) {
	f := newFixture(t)
	token := f.token(claims{
		"groups": []any{"dev", "staff", 7}, "verified": true, "blank": "", "https://example.com/team": "a.b",
		"kubernetes.io": claims{"namespace": "logs", "serviceaccount": claims{"name": "loki-1"}},
		"org":           claims{"id": "real"}, "org.id": "chosen",
	})
	type rule = metadata.TrustRule
	for _, c := range []struct {
		rules []rule
		want  error
	}{
		{[]rule{{"sub": "a*e"}}, nil},
		{[]rule{{"sub": "alic"}}, errNotTrusted},
		{[]rule{{"sub": "Alice"}}, errNotTrusted},
		{[]rule{{"sub": "alic?"}}, errNotTrusted},
		{[]rule{{"groups": "staff", "verified": "true"}}, nil},
		{[]rule{{"groups": "7"}}, nil},
		{[]rule{{"groups": "dev*staff"}}, errNotTrusted},
		{[]rule{{"groups": "staff", "sub": "bob"}}, errNotTrusted},
		{[]rule{{"sub": "bob"}, {"groups": "dev"}}, nil},
		{[]rule{{"kubernetes.io.namespace": "logs", "kubernetes.io.serviceaccount.name": "loki-*"}}, nil},
		{[]rule{{"https://example.com/team": "a.b"}}, nil},
		{[]rule{{"kubernetes.io": "*"}, {"absent": "*"}, {"blank": "*"}, {"sub.x": "*"}}, errNotTrusted},
		{[]rule{{"org.id": "*"}}, errNotTrusted},
	} {
		t.Log(c.rules)
		f.putRole(UpdatedAndRevoked, "app", c.rules...)
		f.verify(token, "app", c.want)
		f.verify(token, "", c.want)
	}
}

func TestRoleSelection(t *testing.T) {
	f := newFixture(t)
	token := f.token(nil)
	f.putRole(Created, "second", metadata.TrustRule{"sub": "*"})
	f.settings = metadata.Provider{Name: "other", Issuer: "https://other.invalid", Audiences: []string{"partstore"}, JWKS: keySet(t, newSigner(t, "x"))}
	f.putProvider(Created)
	f.putRole(Created, "foreign", metadata.TrustRule{"sub": "*"})

	f.verify(f.token(nil), "foreign", errInvalid) // one provider cannot sign for another
	for _, name := range []string{"foreign", "absent", "root"} {
		f.verify(token, name, errNotTrusted)
		f.logged("no role")
	}
	f.verify(token, "", errSeveralRoles)
	if who := f.verify(token, "second", nil); who.Role.ID != "usr-second" {
		t.Errorf("assumed %s", who.Role.ID)
	}

	role, err := f.manager.Role(t.Context(), "second")
	check(t, err)
	disabled := role
	disabled.Disabled = true
	check(t, f.manager.Registry.ChangeUser(t.Context(), role, disabled))
	f.verify(token, "second", errNotTrusted)
	f.logged("disabled")
	if who := f.verify(token, "", nil); who.Role.ID != "usr-app" {
		t.Errorf("assumed %s", who.Role.ID)
	}
}

// FuzzToken tries its input as a token, and as the payload of a token that the provider signed.
func FuzzToken(f *testing.F) {
	x := newFixture(f)
	x.settings = metadata.Provider{Name: "idp", Issuer: "https://idp.invalid", Audiences: []string{"partstore"}, Claims: []string{"a.b"}, JWKS: keySet(f, x.signer)}
	x.putProvider(UpdatedAndRevoked)
	x.putRole(UpdatedAndRevoked, "app", metadata.TrustRule{"sub": "alice", "a.b": "x*y"})
	payload := x.payload(claims{"a": claims{"b": []string{"xy"}}})
	f.Add(string(payload))
	f.Add(newSigner(f, "one").sign(f, payload, nil))
	f.Add(unsigned(`{"alg":"none"}`, payload))
	f.Add(unsigned(`{"alg":"ES256","crit":["b64"],"b64":false,"jwk":{"kty":"EC"},"x5c":["AA=="]}`, payload))
	f.Fuzz(func(t *testing.T, input string) {
		x.log.Reset()
		if _, err := x.verifier.Verify(t.Context(), input, "", ""); !errors.Is(err, errInvalid) {
			t.Fatalf("a token that the provider did not sign: %v", err)
		}
		who, err := x.verifier.Verify(t.Context(), x.signer.sign(t, []byte(input), nil), "", "")
		switch {
		case err == nil && (who.Subject != "alice" || who.Audience != "partstore" || who.Role.ID != "usr-app"):
			t.Fatalf("accepted %+v", who)
		case err != nil && !errors.Is(err, errInvalid) && !errors.Is(err, errNotTrusted) && !errors.Is(err, ErrExpiredIdentityToken):
			t.Fatalf("unexpected error: %v", err)
		}
	})
}

func TestListClaims(t *testing.T) {
	f := newFixture(t)
	f.settings.Claims = []string{"groups", "absent", "nested", "long"}
	f.putProvider(UpdatedAndRevoked)
	who := f.verify(f.token(claims{"groups": []any{"staff", 7}, "nested": []any{[]any{"x"}}, "long": slices.Repeat([]any{"0123456789"}, 300)}), "app", nil)
	if want := (map[string][]string{"groups": {"staff", "7"}, "absent": nil}); !reflect.DeepEqual(who.Lists, want) {
		t.Errorf("got the lists %q, want %q", who.Lists, want)
	}
}

func TestAuthorizedPartyCountsAsAudience(t *testing.T) {
	f := newFixture(t)
	for _, aud := range []any{"account", []string{"broker", "account"}, nil} {
		if who := f.verify(f.token(claims{"aud": aud, "azp": "partstore"}), "app", nil); who.Audience != "partstore" {
			t.Errorf("the audience is %q", who.Audience)
		}
		f.verify(f.token(claims{"aud": aud, "azp": "wiki"}), "app", errInvalid)
		f.logged("wiki")
	}
	f.verify(f.token(claims{"azp": "wiki"}), "app", nil)
}

func TestARefusalLogsTheClaimsOfTheRules(t *testing.T) {
	f := newSignInFixture(t)
	f.putRole(UpdatedAndRevoked, "app", metadata.TrustRule{"groups": "ops", "org.id": "1"})
	f.putRole(Created, "second", metadata.TrustRule{"team": "a"})
	f.changes = claims{"groups": []string{"/ops"}, "team": 7, "phone": "private"}
	const ofApp = `claims="groups=[\"/ops\"] org.id=(missing)`
	f.verify(f.token(f.changes), "app", errNotTrusted)
	f.logged(ofApp + `"`)
	f.verify(f.token(f.changes), "", errNotTrusted)
	f.logged(ofApp + ` team=7"`)
	_, err := f.signIn(nil)
	f.wantRefusal(err, "No role allows", false)
	f.logged(ofApp + ` team=7"`)
	f.verify(f.token(claims{"team": strings.Repeat("x", 2*maxLoggedValue)}), "second", errNotTrusted)
	f.logged(`"` + strings.Repeat("x", maxLoggedValue-1) + `..."`)
}
