package oidc

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// site is an HTTPS server that remembers the last Authorization header.
type site struct {
	*httptest.Server
	*http.ServeMux
	authorization atomic.Value
}

func newSite(t *testing.T) *site {
	s := &site{ServeMux: http.NewServeMux()}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.authorization.Store(r.Header.Get("Authorization"))
		s.ServeHTTP(w, r)
	}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func (s *site) page(path, text string) {
	s.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) })
}

// issuer adds a discovery document under a path, and returns the settings for it.
func (s *site) issuer(t *testing.T, path, jwksURI string) metadata.Provider {
	s.page(strings.TrimSuffix(path, "/")+discoveryPath, fmt.Sprintf(`{"issuer": %q, "jwks_uri": %q}`, s.URL+path, jwksURI))
	return metadata.Provider{Issuer: s.URL + path, CAFile: tempFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})))}
}

func tempFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestFetchFailuresNameTheirCause(t *testing.T) {
	s := newSite(t)
	keys := string(keySet(t, newSigner(t, "one")))
	s.page("/keys", keys+strings.Repeat(" ", maxResponseSize-len(keys)))
	s.page("/large", keys+strings.Repeat(" ", maxResponseSize-len(keys)+1))
	s.page("/html", "<html>")
	s.page("/object", "{}")
	s.page("/many", `{"keys": [`+strings.Repeat("{},", maxKeys)+"{}]}")
	s.Handle("/moved", http.RedirectHandler("/keys", http.StatusFound))
	plain := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("keys were fetched over HTTP") }))
	defer plain.Close()

	good := s.issuer(t, "/tenant/", s.URL+"/keys")
	if keys, err := fetchKeys(t.Context(), good); err != nil || len(keys) != 1 {
		t.Fatalf("got %d keys: %v", len(keys), err)
	}
	for cause, change := range map[string]func(*metadata.Provider){
		"more than 1 MiB":            func(p *metadata.Provider) { p.JWKSURL = s.URL + "/large" },
		"invalid key set":            func(p *metadata.Provider) { p.JWKSURL = s.URL + "/html" },
		`"keys" list`:                func(p *metadata.Provider) { p.JWKSURL = s.URL + "/object" },
		"101 keys":                   func(p *metadata.Provider) { p.JWKSURL = s.URL + "/many" },
		"redirects are not followed": func(p *metadata.Provider) { p.JWKSURL = s.URL + "/moved" },
		"status 404":                 func(p *metadata.Provider) { p.Issuer = s.URL + "/absent" },
		"names the issuer":           func(p *metadata.Provider) { p.Issuer = s.URL + "/tenant" },
		"must use HTTPS":             func(p *metadata.Provider) { *p = s.issuer(t, "/plain", plain.URL) },
		"must be a URL":              func(p *metadata.Provider) { *p = s.issuer(t, "/relative", "/keys") },
		"unknown authority":          func(p *metadata.Provider) { p.CAFile = "" },
		"cannot read ca_file":        func(p *metadata.Provider) { p.CAFile += ".absent" },
		"PEM certificate":            func(p *metadata.Provider) { p.CAFile = tempFile(t, "text") },
		"not a regular file":         func(p *metadata.Provider) { p.TokenFile = t.TempDir() },
		"does not contain a JWT":     func(p *metadata.Provider) { p.TokenFile = tempFile(t, "c2VhbGluZyBrZXk=") },
	} {
		p := good
		change(&p)
		if _, err := fetchKeys(t.Context(), p); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want %q", err, cause)
		}
	}
}

func TestAFetchEndsWithItsContext(t *testing.T) {
	s := newSite(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		http.NewResponseController(w).Flush()
		cancel()
		<-t.Context().Done() // ending the body earlier would race with the cancellation
	})
	if _, err := fetchKeys(ctx, s.issuer(t, "", s.URL+"/keys")); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestTheTokenGoesOnlyWhereTheOperatorSaid(t *testing.T) {
	issuer, keys := newSite(t), newSite(t)
	keys.HandleFunc("/keys", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" {
			w.WriteHeader(http.StatusForbidden)
		}
		io.WriteString(w, `{"keys": []}`)
	})
	p := issuer.issuer(t, "", keys.URL+"/keys")
	p.TokenFile = tempFile(t, "eyJh.first.token\r\n")
	received := func(s *site, want string) {
		t.Helper()
		if got := s.authorization.Load(); got != want {
			t.Errorf("the server received %q, want %q", got, want)
		}
	}

	if _, err := fetchKeys(t.Context(), p); err == nil || !strings.Contains(err.Error(), "set jwks_url") {
		t.Errorf("got %v", err)
	}
	received(issuer, "Bearer eyJh.first.token")
	received(keys, "")

	p.JWKSURL = keys.URL + "/keys"
	check(t, os.WriteFile(p.TokenFile, []byte("eyJh.second.token"), 0o600))
	_, err := fetchKeys(t.Context(), p)
	check(t, err)
	received(issuer, "Bearer eyJh.first.token")
	received(keys, "Bearer eyJh.second.token")
}
