package console

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// accessKey is an access key with its secret.
type accessKey struct{ id, secret string }

var rootKey = accessKey{testcluster.AccessKeyID, testcluster.SecretAccessKey}

// site is a real cluster, with clients of node 1 to set up and verify what the browser does.
type site struct {
	*testcluster.Cluster
	admin   *admin.Client
	proxies []string // the console URL of each node, if it is behind nginx
}

// startSite starts a cluster that ends with the test. Six nodes use 4+2.
func startSite(t testing.TB, nodes int, configure ...func(*node.Config)) *site {
	t.Helper()
	var scheme layout.Scheme
	if nodes == 6 {
		scheme = layout.Scheme{Data: 4, Parity: 2}
	}
	c := testcluster.Start(t, nodes, scheme, configure...)
	return &site{Cluster: c, admin: c.Admin(1)}
}

// newUser creates a user with these policies, and returns its key.
func (s *site) newUser(name string, policies ...string) accessKey {
	s.T.Helper()
	user, err := s.admin.AddUser(s.T.Context(), admin.UserRequest{ID: "usr-" + name, Name: name, Policies: policies})
	s.Must(err, "create user", name)
	return s.newKey(admin.KeyRequest{User: user.ID})
}

func (s *site) newKey(request admin.KeyRequest) accessKey {
	s.T.Helper()
	key, err := s.admin.AddKey(s.T.Context(), request)
	s.Must(err, "create key")
	return accessKey{key.ID, key.Secret}
}

type response = testnodes.Response

// objectPath returns the escaped path of an object.
func objectPath(bucket, key string) string {
	return (&url.URL{Path: "/" + bucket + "/" + key}).EscapedPath()
}

// s3 sends a request that the root key signs, and returns the body of its successful response.
// The target is an escaped path with its query. Headers alternate between names and values.
func (s *site) s3(method, target, body string, headers ...string) string {
	s.T.Helper()
	r, err := s.S3(1).OK(s.T.Context(), method, target, body, headers...)
	s.Must(err)
	return r.Body
}

// s3As is s3 for any key and any result. The zero key is anonymous.
func (s *site) s3As(key accessKey, method, target, body string, headers ...string) response {
	s.T.Helper()
	r, err := s.S3(1).As(key.id, key.secret).Do(s.T.Context(), method, target, body, headers...)
	s.Must(err)
	return r
}

// fetch sends an unsigned request to a URL, which may use consoleHost.
func (s *site) fetch(method, address, body string, headers ...string) response {
	s.T.Helper()
	r := s.request(method, address, body, headers)
	r.URL.Host = strings.Replace(r.URL.Host, consoleHost, "127.0.0.1", 1) // r.Host keeps the name
	passProxy(r)
	return s.do(r)
}

func (s *site) request(method, address, body string, headers []string) *http.Request {
	s.T.Helper()
	r, err := http.NewRequestWithContext(s.T.Context(), method, address, strings.NewReader(body))
	s.Must(err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	return r
}

func (s *site) do(r *http.Request) response {
	s.T.Helper()
	resp, err := s.Client(1).HTTP.Do(r)
	s.Must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	s.Must(err)
	return response{Status: resp.StatusCode, Header: resp.Header, Body: string(body)}
}

// signIn opens a console URL, which may have a route, and signs in through the form. It replaces any
// session that the tab has there.
func (b *browser) signIn(address string, key accessKey) {
	b.t.Helper()
	b.open(address)
	if b.eval("sessionStorage.length") != "0" {
		b.eval("sessionStorage.clear()")
		b.open(address)
	}
	b.submitKey(key)
	b.await("sessionStorage.length > 0 && !document.querySelector('input[type=password]') && !!document.querySelector('nav')")
}

// submitKey fills in the sign-in form and submits it.
func (b *browser) submitKey(key accessKey) {
	b.t.Helper()
	b.fill("Access key", key.id)
	b.fill("Secret", key.secret)
	b.press("Enter")
}

// console returns the URL of a node's console, ending in a slash.
func (s *site) console(node int) string {
	if s.proxies != nil {
		return s.proxies[node-1]
	}
	return "http://" + strings.Replace(s.Addrs(node).Console, "127.0.0.1", consoleHost, 1) + "/"
}
