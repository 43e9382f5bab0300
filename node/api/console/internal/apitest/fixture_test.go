package apitest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// fixture is a real cluster, with clients for one of its nodes.
type fixture struct {
	*testcluster.Cluster
	admin       *admin.Client
	http        *http.Client
	console, s3 string // URLs without a trailing slash
}

func start(t *testing.T, nodes int, configure ...func(*node.Config)) *fixture {
	t.Helper()
	t.Parallel()
	c := testcluster.Start(t, nodes, layout.Scheme{}, configure...)
	f := &fixture{Cluster: c, http: &http.Client{Transport: &http.Transport{DisableCompression: true}}}
	t.Cleanup(f.http.CloseIdleConnections)
	f.admin = c.Admin(1)
	f.use("http", 1)
	return f
}

func (f *fixture) use(scheme string, node int) {
	f.console, f.s3 = scheme+"://"+f.Addrs(node).Console, scheme+"://"+f.Addrs(node).S3
}

// user is an access key and its console session.
type user struct {
	signature.Signer
	token string
}

func (f *fixture) root() user { return f.signIn("test-key", "test-secret") }

func (f *fixture) newUser(name string) user {
	f.T.Helper()
	_, err := f.admin.AddUser(f.T.Context(), admin.UserRequest{ID: "usr-" + name, Name: name})
	f.Must(err)
	return f.newKey(admin.KeyRequest{User: "usr-" + name})
}

func (f *fixture) newKey(request admin.KeyRequest) user {
	f.T.Helper()
	key, err := f.admin.AddKey(f.T.Context(), request)
	f.Must(err)
	return f.signIn(key.ID, key.Secret)
}

func (f *fixture) trySignIn(id, secret string, headers ...string) response {
	f.T.Helper()
	return f.post(user{}, "session", fields{"access_key": id, "secret_key": secret}, headers...)
}

func (f *fixture) signIn(id, secret string) user {
	f.T.Helper()
	return user{signature.Signer{AccessKeyID: id, Secret: secret, Region: "us-east-1"}, f.want(200, f.trySignIn(id, secret)).field("token")}
}

type fields map[string]any

type response struct {
	status int
	header http.Header
	body   string
}

// field returns a string of a JSON response.
func (r response) field(name string) string {
	var all fields
	json.Unmarshal([]byte(r.body), &all)
	value, _ := all[name].(string)
	return value
}

// element returns the text of the first XML element with a name.
func (r response) element(name string) string {
	if m := regexp.MustCompile("<" + name + ">([^<]*)<").FindStringSubmatch(r.body); m != nil {
		return m[1]
	}
	return ""
}

// code returns the error code in either format.
func (r response) code() string { return r.field("code") + r.element("Code") }

func (f *fixture) want(status int, r response) response {
	f.T.Helper()
	if r.status != status {
		f.T.Fatalf("status %d, want %d: %s", r.status, status, r.body)
	}
	return r
}

// request takes headers as alternating names and values.
func (f *fixture) request(method, address, body string, headers ...string) *http.Request {
	f.T.Helper()
	r, err := http.NewRequestWithContext(f.T.Context(), method, address, strings.NewReader(body))
	f.Must(err)
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		} else {
			r.Header.Set(headers[i], headers[i+1])
		}
	}
	return r
}

func (f *fixture) send(r *http.Request) response {
	f.T.Helper()
	resp, err := f.http.Do(r)
	f.Must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	f.Must(err)
	return response{resp.StatusCode, resp.Header, string(body)}
}

// get fetches a URL without credentials. It may be relative to the console.
func (f *fixture) get(address string, headers ...string) response {
	f.T.Helper()
	if !strings.HasPrefix(address, "http") {
		address = f.console + "/" + address
	}
	return f.send(f.request("GET", address, "", headers...))
}

func (f *fixture) api(u user, method, route, body string, headers ...string) response {
	f.T.Helper()
	return f.send(f.request(method, f.console+"/api/"+route, body, append([]string{"Authorization", "Bearer " + u.token}, headers...)...))
}

func (f *fixture) post(u user, route string, body fields, headers ...string) response {
	f.T.Helper()
	text, err := json.Marshal(body)
	f.Must(err)
	return f.api(u, "POST", route, string(text), append([]string{"Content-Type", "application/json"}, headers...)...)
}

// call is an S3 request.
type call struct {
	method, bucket, key, query, body string
	headers                          []string
}

// viaConsole sends a request to /api/s3.
func (f *fixture) viaConsole(u user, c call) response {
	f.T.Helper()
	query, err := url.ParseQuery(c.query)
	f.Must(err)
	for name, value := range map[string]string{"bucket": c.bucket, "key": c.key} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return f.api(u, c.method, "s3?"+query.Encode(), c.body, c.headers...)
}

// signed sends a request to the S3 port.
func (f *fixture) signed(u user, c call) response {
	f.T.Helper()
	path := "/" + c.bucket
	if c.key != "" {
		path += "/" + strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(c.key))
	}
	r := f.request(c.method, f.s3+path+"?"+c.query, c.body, c.headers...)
	u.Sign(r, signature.UnsignedPayload, time.Now())
	return f.send(r)
}

// put stores an object, or creates the bucket if the key is empty.
func (f *fixture) put(u user, bucket, key, body string, headers ...string) response {
	f.T.Helper()
	return f.want(200, f.signed(u, call{"PUT", bucket, key, "", body, headers}))
}

func (f *fixture) ticket(u user, bucket, key string) string {
	f.T.Helper()
	return f.want(200, f.post(u, "ticket", fields{"bucket": bucket, "key": key})).field("url")
}

func (f *fixture) link(u user, bucket, key string) string {
	f.T.Helper()
	return f.want(200, f.post(u, "share", fields{"bucket": bucket, "key": key, "seconds": 600})).field("url")
}
