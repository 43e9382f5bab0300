package oidc

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

// clusterTime is far from the real time, so that a check against the wrong clock fails.
var clusterTime = time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type signer struct {
	id        string
	algorithm jose.SignatureAlgorithm
	key       any
}

func newSigner(t testing.TB, id string) signer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	return signer{id, jose.ES256, key}
}

func (s signer) public() jose.JSONWebKey {
	return jose.JSONWebKey{Key: s.key.(crypto.Signer).Public(), KeyID: s.id}
}

func (s signer) sign(t testing.TB, payload []byte, headers map[jose.HeaderKey]any) string {
	t.Helper()
	j, err := jose.NewSigner(jose.SigningKey{Algorithm: s.algorithm, Key: jose.JSONWebKey{Key: s.key, KeyID: s.id}}, &jose.SignerOptions{ExtraHeaders: headers})
	check(t, err)
	signed, err := j.Sign(payload)
	check(t, err)
	token, err := signed.CompactSerialize()
	check(t, err)
	return token
}

func keySet(t testing.TB, signers ...signer) []byte {
	set := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{}}
	for _, s := range signers {
		set.Keys = append(set.Keys, s.public())
	}
	document, err := json.Marshal(set)
	check(t, err)
	return document
}

// fixture is a verifier, a provider "idp" on loopback, and a role "app" that trusts the subject alice.
type fixture struct {
	t        testing.TB
	manager  Manager
	verifier *Verifier
	settings metadata.Provider
	signer   signer
	log      bytes.Buffer // read it only while no request runs

	age     atomic.Int64 // how far the clock of the key cache has moved
	fetches atomic.Int64 // requests for the keys

	mu        sync.Mutex
	serveKeys http.HandlerFunc
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{t: t, manager: Manager{metadatatest.New(t, metadata.Known)}, signer: newSigner(t, "one")}
	f.verifier = NewVerifier(f.manager.Registry, func() (time.Time, error) { return clusterTime, nil }, slog.New(slog.NewTextHandler(&f.log, nil)))
	f.verifier.elapsed = func() time.Time { return clusterTime.Add(time.Duration(f.age.Load())) }
	f.publish(f.signer)

	mux := http.NewServeMux()
	mux.HandleFunc(discoveryPath, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"issuer": "http://%s", "jwks_uri": "http://%[1]s/keys"}`, r.Host)
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, r *http.Request) {
		f.fetches.Add(1)
		f.mu.Lock()
		serve := f.serveKeys
		f.mu.Unlock()
		serve(w, r)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	f.settings = metadata.Provider{Name: "idp", Issuer: server.URL, Audiences: []string{"partstore"}, AllowHTTP: true}
	f.putProvider(Created)
	f.putRole(Created, "app", metadata.TrustRule{"sub": "alice"})
	return f
}

func (f *fixture) serve(keys http.HandlerFunc) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.serveKeys = keys
}

func (f *fixture) publish(signers ...signer) {
	document := keySet(f.t, signers...)
	f.serve(func(w http.ResponseWriter, _ *http.Request) { w.Write(document) })
}

func (f *fixture) wait(d time.Duration) { f.age.Add(int64(d)) }

func (f *fixture) putProvider(want Outcome) {
	f.t.Helper()
	if got, err := f.manager.PutProvider(f.t.Context(), f.settings); err != nil || got != want {
		f.t.Fatalf("put provider: outcome %d, want %d: %v", got, want, err)
	}
}

func (f *fixture) putRole(want Outcome, name string, rules ...metadata.TrustRule) {
	f.t.Helper()
	if got, err := f.manager.PutRole(f.t.Context(), RoleSpec{Name: name, Provider: f.settings.Name, Rules: rules}); err != nil || got != want {
		f.t.Fatalf("put role: outcome %d, want %d: %v", got, want, err)
	}
}

// payload returns valid claims with some changes. A nil value removes a claim.
func (f *fixture) payload(changes claims) []byte {
	c := claims{"iss": f.settings.Issuer, "aud": "partstore", "sub": "alice", "exp": clusterTime.Unix() + 60}
	maps.Copy(c, changes)
	maps.DeleteFunc(c, func(_ string, value any) bool { return value == nil })
	payload, err := json.Marshal(c)
	check(f.t, err)
	return payload
}

func (f *fixture) token(changes claims) string { return f.signer.sign(f.t, f.payload(changes), nil) }

func (f *fixture) tokenOf(s signer) string { return s.sign(f.t, f.payload(nil), nil) }

func (f *fixture) verify(token, role string, want error) WebIdentity {
	f.t.Helper()
	who, err := f.verifier.Verify(f.t.Context(), token, "", role)
	if !errors.Is(err, want) {
		f.t.Errorf("got the error %v, want %v; log:\n%s", err, want, &f.log)
	}
	if err != nil && strings.Contains(err.Error(), "127.0.0.1") {
		f.t.Errorf("the caller learns an address: %v", err)
	}
	for part := range strings.SplitSeq(token, ".") {
		if len(part) > 16 && strings.Contains(fmt.Sprint(err, &f.log), part) {
			f.t.Errorf("the error or the log contains the token: %v\n%s", err, &f.log)
		}
	}
	return who
}

// logged checks and then clears the log.
func (f *fixture) logged(text string) {
	f.t.Helper()
	if !strings.Contains(f.log.String(), text) {
		f.t.Errorf("the log does not mention %q:\n%s", text, &f.log)
	}
	f.log.Reset()
}

func (f *fixture) fetched(want int64) {
	f.t.Helper()
	if got := f.fetches.Load(); got != want {
		f.t.Errorf("the keys were fetched %d times, want %d", got, want)
	}
}
