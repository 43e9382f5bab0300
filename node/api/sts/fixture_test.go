package sts

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/oidc"
)

var root = signature.Signer{AccessKeyID: "ROOTKEY", Secret: "the secret of the root key", Region: "anywhere"}

const readPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::lake/*"}]}`

// fixture is the STS API of a node, over the real registry state machine.
type fixture struct {
	testing.TB
	registry *metadatatest.Registry
	iam      *iam.Service
	service  *Service
	handler  http.Handler
	now      time.Time
	clockErr error
	logged   api.Access // the last request
}

func newFixture(t testing.TB) *fixture { return fixtureAt(t, metadata.Known) }

func fixtureAt(t testing.TB, v metadata.Version) *fixture {
	f := &fixture{TB: t, registry: metadatatest.New(t, v), now: time.Now().Truncate(time.Second)}
	f.iam = &iam.Service{
		Registry: f.registry, Ring: ring(t, 1), RootKeyID: root.AccessKeyID, RootSecret: root.Secret,
		Clock: func() (time.Time, error) { return f.now, f.clockErr },
	}
	f.service = f.otherNode(ring(t, 1))
	f.handler = NewHandler(Config{
		Service: f.service, Memory: shares.New(1 << 20), Now: func() time.Time { return f.now },
		Observer: func(a *api.Access) { f.logged = *a }, Logger: slog.New(slog.DiscardHandler),
	})
	return f
}

// otherNode returns the service of a node of the same cluster.
func (f *fixture) otherNode(r sealing.Ring) *Service {
	return &Service{Principals: f.iam, Registry: f.registry, Ring: r, Cluster: layout.ClusterID{1}}
}

// ring returns key-encryption keys that each repeat one byte.
func ring(t testing.TB, keys ...byte) sealing.Ring {
	var text string
	for _, k := range keys {
		text += base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{k}, 32)) + ","
	}
	r, err := sealing.ParseRing(text)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// addKey creates a key, and its user if that does not exist.
func (f *fixture) addKey(spec iam.KeySpec) signature.Signer {
	f.Helper()
	if _, err := f.iam.CreateUser(f.Context(), spec.User, "name"); !errors.Is(err, metadata.ErrUserExists) {
		f.must(err)
	}
	key, secret, err := f.iam.AddKey(f.Context(), spec)
	f.must(err)
	return signature.Signer{AccessKeyID: key.ID, Secret: secret}
}

// addRole creates the role "reader", and makes the web identity token "good" match it.
func (f *fixture) addRole(claims map[string]string) {
	f.Helper()
	f.must(f.registry.CreateProvider(f.Context(), metadata.Provider{Name: "idp", Issuer: "https://idp.test", Audiences: []string{"partstore"}}))
	f.must(f.registry.CreateUser(f.Context(), metadata.User{
		ID: "usr-reader", Name: "reader", Restricted: true,
		Trust: metadata.Trust{Provider: "idp", Rules: metadata.NewTrustRules(map[string]string{"sub": "pod"}), MaxDuration: 30 * time.Minute},
	}))
	f.service.WebIdentity = verifierFunc(func(ctx context.Context, token, role string) (oidc.WebIdentity, error) {
		switch {
		case token != "good":
			return oidc.WebIdentity{}, oidc.ErrInvalidIdentityToken
		case role != "" && role != "reader":
			return oidc.WebIdentity{}, oidc.ErrAccessDenied
		}
		u, err := f.iam.User(ctx, "usr-reader")
		return oidc.WebIdentity{Role: u, Subject: "pod", Audience: "partstore", Provider: "https://idp.test", Claims: claims, MaxDuration: u.Trust.MaxDuration}, err
	})
}

type verifierFunc func(ctx context.Context, token, role string) (oidc.WebIdentity, error)

func (v verifierFunc) Verify(ctx context.Context, token, _, role string) (oidc.WebIdentity, error) {
	return v(ctx, token, role)
}

// reply is a decoded response.
type reply struct {
	status  int
	body    string
	XMLName xml.Name
	Error   struct{ Type, Code, Message string }
	Meta    struct{} `xml:"ResponseMetadata"`
	Result  result   `xml:",any"`
}

// form encodes an action and pairs of names and values.
func form(a action, pairs ...string) string {
	v := url.Values{"Action": {string(a)}, "Version": {apiVersion}}
	for i := 0; i < len(pairs); i += 2 {
		v.Set(pairs[i], pairs[i+1])
	}
	return v.Encode()
}

func post(body string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	return r
}

func (f *fixture) send(r *http.Request) reply {
	f.Helper()
	w := httptest.NewRecorder()
	f.handler.ServeHTTP(w, r)
	got := reply{status: w.Code, body: w.Body.String()}
	f.must(xml.Unmarshal(w.Body.Bytes(), &got))
	if got.XMLName.Space != namespace || strings.Contains(got.body, `xmlns=""`) ||
		w.Header().Get("Cache-Control") != "no-store" || !strings.Contains(got.body, w.Header().Get("X-Amzn-Requestid")+"</RequestId>") {
		f.Errorf("response %v %s", w.Header(), got.body)
	}
	return got
}

// call sends a form that a key signs.
func (f *fixture) call(by signature.Signer, body string) reply {
	f.Helper()
	r := post(body)
	by.SignSTS(r, []byte(body), f.now)
	return f.send(r)
}

// callAs sends a form that a session signs.
func (f *fixture) callAs(c *credentials, body string) reply {
	f.Helper()
	r := post(body)
	r.Header.Set(signature.TokenHeader, c.SessionToken)
	signature.Signer{AccessKeyID: c.AccessKeyID, Secret: c.SecretAccessKey}.SignSTS(r, []byte(body), f.now)
	return f.send(r)
}

func (f *fixture) granted(r reply) *credentials {
	f.Helper()
	if r.status != http.StatusOK || r.Result.Credentials == nil {
		f.Fatalf("no credentials: %d %s", r.status, r.body)
	}
	return r.Result.Credentials
}

func (f *fixture) assume(by signature.Signer, pairs ...string) *credentials {
	f.Helper()
	return f.granted(f.call(by, form(assumeRole, pairs...)))
}

func (f *fixture) refused(r reply, want code) {
	f.Helper()
	if r.status != want.status || r.XMLName.Local != "ErrorResponse" || r.Error.Code != want.name || r.Error.Message == "" {
		f.Errorf("got %d %s, want %v", r.status, r.body, want)
	}
}

// check expects the result of using a session at a node.
func (f *fixture) check(at *Service, c *credentials, want error) {
	f.Helper()
	got, err := at.SessionCredential(f.Context(), c.AccessKeyID, c.SessionToken)
	if !errors.Is(err, want) || err == nil && got.Secret != c.SecretAccessKey {
		f.Errorf("SessionCredential: %v, want %v", err, want)
	}
}
