package console

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// oidcProvider signs in whoever asks, with the claims that the test has set.
type oidcProvider struct {
	*httptest.Server
	person atomic.Pointer[object]     // nil: the provider refuses
	asked  atomic.Pointer[url.Values] // the authorization request whose code is unused
}

func startOIDCProvider(t *testing.T) *oidcProvider {
	p, mux, encode := &oidcProvider{}, http.NewServeMux(), base64.RawURLEncoding.EncodeToString
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"issuer":"%s","jwks_uri":"%[1]s/keys","authorization_endpoint":"%[1]s/auth","token_endpoint":"%[1]s/token"}`, p.URL)
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(key.Public().(ed25519.PublicKey)))
	})
	mux.HandleFunc("/auth", func(w http.ResponseWriter, r *http.Request) {
		asked := r.URL.Query()
		p.asked.Store(&asked)
		back := url.Values{"state": {asked.Get("state")}, "code": {"a+b c/d"}, "iss": {p.URL}, "session_state": {"unknown"}}
		if p.person.Load() == nil {
			back = url.Values{"state": back["state"], "error": {"access_denied"}, "error_description": {"<b>Not</b> today"}}
		}
		http.Redirect(w, r, asked.Get("redirect_uri")+"?"+back.Encode(), http.StatusFound)
	})
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		asked, challenge := p.asked.Swap(nil), sha256.Sum256([]byte(r.PostFormValue("code_verifier")))
		if asked == nil || r.PostFormValue("code") != "a+b c/d" || asked.Get("code_challenge") != encode(challenge[:]) {
			http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
			return
		}
		claims := object{"iss": p.URL, "aud": "console", "exp": time.Now().Add(5 * time.Minute).Unix(), "nonce": asked.Get("nonce")}
		maps.Copy(claims, *p.person.Load())
		payload, _ := json.Marshal(claims)
		signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(payload)
		fmt.Fprintf(w, `{"id_token":"%s.%s"}`, signed, encode(ed25519.Sign(key, []byte(signed))))
	})
	p.Server = httptest.NewServer(mux)
	t.Cleanup(p.Close)
	return p
}

// startOIDCSite starts three nodes behind a proxy, which is console_url. The proxy sends each step of a
// sign-in to another node.
func startOIDCSite(t *testing.T) (s *site, consoleURL string) {
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		i := max(1, map[string]int{"/ui/api/oidc/start": 2, "/ui/api/oidc/finish": 3}[r.In.URL.Path])
		r.Out.URL.Scheme, r.Out.URL.Host = "http", s.Addrs(i).Console
	}})
	consoleURL = "http://" + strings.Replace(proxy.Listener.Addr().String(), "127.0.0.1", consoleHost, 1) + "/ui"
	s = startSite(t, 3, func(cfg *node.Config) { cfg.ConsoleURL = consoleURL })
	proxy.Start()
	t.Cleanup(proxy.Close)
	return s, consoleURL
}

func TestSingleSignOn(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, idp := startBrowser(t), startOIDCProvider(t)
	s, consoleURL := startOIDCSite(t)
	put, err := s.admin.PutProvider(t.Context(), admin.ProviderSettings{Name: "sso", Issuer: idp.URL, ClientID: "console", AllowHTTP: true})
	if err != nil || put.RedirectURI != consoleURL+"/oidc/callback/sso" {
		t.Fatalf("put provider: %+v, %v", put, err)
	}
	for role, policies := range map[string][]string{"admins": {"admin", "readwrite"}, "viewers": {"readonly"}} {
		_, err := s.admin.PutRole(t.Context(), admin.RoleSettings{Name: role, Provider: "sso", Trust: []map[string]string{{"groups": role}}, Policies: policies})
		s.Must(err)
	}
	s.s3("PUT", "/docs", "")
	s.s3("PUT", "/docs/report.txt", "text")
	const route = "#/objects?bucket=docs"
	tabSession := func(b *browser) accessSession {
		return accessSession{s, b.eval("sessionStorage['partstore.session/ui']")}
	}

	b.run("another address points to console_url", func(b *browser) {
		b.open(s.console(1) + route)
		b.click(consoleURL)
		b.awaitText("Sign in with sso")
		b.checkView("sso-sign-in")
	})
	b.run("refusals", func(b *browser) {
		b.click("Sign in with sso")
		b.awaitText("sso did not sign you in: <b>Not</b> today", "Sign in with sso")
		idp.person.Store(&object{"sub": "u-2", "email": "bob@example.com"})
		b.click("Sign in with sso")
		b.awaitText("No role allows the account bob@example.com", "Sign in with sso")
		b.checkView("sso-no-role")
		b.open(consoleURL + "/oidc/callback/sso?state=x&error=crafted")
		b.awaitText("no sign-in in progress")
	})
	b.run("role choice", func(b *browser) {
		idp.person.Store(&object{"sub": "u-1", "preferred_username": "alice", "groups": []string{"admins", "viewers"}})
		b.goTo(route)
		b.click("Sign in with sso")
		b.awaitText("Choose a role", "alice")
		b.await(js("location.href === %s && sessionStorage.length === 0", consoleURL+"/"+route))
		b.checkView("sso-roles")
		b.click("viewers")
		b.click("Continue")
		b.awaitText("report.txt", "alice", "viewers")
		b.checkView("sso-signed-in")

		var session, link struct{ Expires time.Time }
		c := tabSession(b)
		c.decode("GET /session", "", &session)
		c.decode("POST /share", `{"bucket":"docs","key":"report.txt","seconds":86400}`, &link)
		if !link.Expires.Equal(session.Expires) || time.Until(session.Expires) < 30*time.Minute {
			b.t.Errorf("the session ends at %v, and its link at %v", session.Expires, link.Expires)
		}
		c.want(http.StatusForbidden, "GET /admin/v1/users", "")
		c.want(http.StatusForbidden, "POST /oidc/role", fmt.Sprintf(`{"offer":%q}`, c.token))
		b.click("Sign out")
	})
	b.run("one role", func(b *browser) {
		idp.person.Store(&object{"sub": "u-3", "name": "Carol", "groups": "admins"})
		b.click("Sign in with sso")
		b.awaitText("report.txt", "Carol", "admins")
		c := tabSession(b)
		c.want(http.StatusOK, "POST /admin/v1/users/create", `{"id":"usr-dave","name":"dave"}`)
		s.Eventually("the audit record names the subject", func() bool {
			return strings.Contains(c.want(http.StatusOK, "GET /admin/v1/events", "").Body, "u-3")
		})
		b.click("Sign out")
	})
	b.run("people with one role do not share uploads", func(b *browser) {
		uploadsOf := func(subject string) string {
			idp.person.Store(&object{"sub": subject, "name": "Carol", "groups": "admins"})
			b.click("Sign in with sso")
			b.awaitText("report.txt")
			return b.eval("import('./upload/queue.js').then(queue => queue.jobs.size)")
		}
		uploadsOf("u-3")
		b.blockParts(1, 2)
		b.pickFiles("Upload files", b.randomFile("private.bin", uploadPartSize+1))
		b.await("Object.keys(localStorage).some(key => key.includes('upload'))")
		for _, next := range [][2]string{{"u-4", "0"}, {"u-3", "1"}} {
			b.click("Sign out")
			if got := uploadsOf(next[0]); got != next[1] {
				b.t.Errorf("%s is offered %s uploads, want %s", next[0], got, next[1])
			}
		}
		b.click("Sign out")
	})
	b.run("unreachable provider", func(b *browser) {
		idp.Close()
		_, err := s.admin.PutProvider(b.t.Context(), admin.ProviderSettings{Name: "sso", Issuer: idp.URL, ClientID: "other", AllowHTTP: true})
		b.must(err)
		b.click("Sign in with sso")
		b.awaitText("The identity provider sso is unreachable")
	})
}

func TestFailedSingleSignOnsAreLimited(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	idp, s := startOIDCProvider(t), startSite(t, 1, func(cfg *node.Config) { cfg.ConsoleURL = "http://" + cfg.ConsoleListen })
	_, err := s.admin.PutProvider(t.Context(), admin.ProviderSettings{Name: "sso", Issuer: idp.URL, ClientID: "console", AllowHTTP: true})
	s.Must(err)
	var started struct{ Pending string }
	c := accessSession{site: s}
	c.decode("POST /oidc/start", `{"provider":"sso"}`, &started)
	for _, name := range []string{"", "absent", "a\\u0000", strings.Repeat("a", 5000)} {
		c.want(http.StatusForbidden, "POST /oidc/start", `{"provider":"`+name+`"}`)
	}
	c.want(http.StatusForbidden, "POST /oidc/finish", `{"pending":"damaged"}`)
	wrongState := fmt.Sprintf(`{"pending":%q,"callback":{"provider":"sso","state":"x","code":"x"}}`, started.Pending)
	c.want(http.StatusForbidden, "POST /oidc/finish", wrongState)
	s.Eventually("the address is limited", func() bool { return c.call("POST /oidc/finish", wrongState).Status == http.StatusTooManyRequests })
	s.accessSignIn(rootKey) // keys have a limit of their own
}
