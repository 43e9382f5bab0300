package deploy

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const (
	repositoryName   = "Some-Owner/Store"
	apiToken         = "token-of-the-api"
	registryPassword = "password-of-the-registry"
)

// destination is all that scripts/publish sends to: Debian's docker-registry and a model of GitHub's release API.
// Both are behind one HTTPS server on loopback, which checks credentials and injects faults.
type destination struct {
	server *httptest.Server
	image  string
	dir    string

	mu       sync.Mutex
	fault    func(http.ResponseWriter, *http.Request) bool // reports whether it has responded
	writes   []string                                      // method and path of each request that could change something
	tags     map[string]string                             // the commit of each tag
	releases []*githubRelease
	latest   string
	lastID   int
}

type githubRelease struct {
	ID         int    `json:"id"`
	Tag        string `json:"tag_name"`
	Body       string `json:"body"`
	Draft      bool   `json:"draft"`
	Prerelease bool   `json:"prerelease"`
	MakeLatest string `json:"make_latest,omitempty"`
	UploadURL  string `json:"upload_url"`
	assets     []githubAsset
}

type githubAsset struct {
	ID     int    `json:"id"`
	Name   string `json:"name"`
	State  string `json:"state"`
	Digest string `json:"digest,omitempty"`
}

func newDestination(t *testing.T) *destination {
	t.Helper()
	for _, tool := range []string{"docker-registry", "skopeo", "jq", "curl"} {
		need(t, tool, "--version")
	}
	d := &destination{dir: t.TempDir(), tags: map[string]string{}}
	registry, api := startRegistry(t), d.api()
	d.server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			d.writes = append(d.writes, r.Method+" "+r.URL.Path)
		}
		_, password, _ := r.BasicAuth()
		toRegistry := strings.HasPrefix(r.URL.Path, "/v2/")
		switch {
		case toRegistry && password != registryPassword:
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			registryError(w, http.StatusUnauthorized, "UNAUTHORIZED")
		case !toRegistry && r.Header.Get("Authorization") != "Bearer "+apiToken:
			http.Error(w, "Bad credentials", http.StatusUnauthorized)
		case d.fault != nil && d.fault(w, r):
		case toRegistry:
			registry.ServeHTTP(w, r)
		default:
			api.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(d.server.Close)
	host := d.server.Listener.Addr().String()
	d.image = host + "/" + strings.ToLower(repositoryName)
	login := base64.StdEncoding.EncodeToString([]byte("owner:" + registryPassword))
	must(t, os.WriteFile(d.dir+"/auth.json", fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, host, login), 0o600))
	must(t, os.WriteFile(d.dir+"/ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: d.server.Certificate().Raw}), 0o600))
	return d
}

// startRegistry runs a registry on a Unix socket, and returns a proxy for it.
func startRegistry(t *testing.T) http.Handler {
	t.Helper()
	dir, err := os.MkdirTemp("", "registry") // t.TempDir is too long for a socket
	must(t, err)
	config := "{version: 0.1, storage: {filesystem: {rootdirectory: %q}}, http: {net: unix, addr: %q, relativeurls: true}}"
	must(t, os.WriteFile(dir+"/config.yml", fmt.Appendf(nil, config, dir, dir+"/socket"), 0o600))
	registry := exec.CommandContext(t.Context(), "docker-registry", "serve", dir+"/config.yml")
	must(t, registry.Start())
	t.Cleanup(func() {
		_ = registry.Wait() // it was killed
		must(t, os.RemoveAll(dir))
	})
	await(t, "test", "-S", dir+"/socket")
	return &httputil.ReverseProxy{
		Rewrite:  func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "registry" },
		ErrorLog: log.New(io.Discard, "", 0),
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", dir+"/socket")
		}},
	}
}

func registryError(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"errors": [{"code": %q, "message": %q}]}`, code, strings.ToLower(code))
}

// locked reads or changes the state between requests.
func (d *destination) locked(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *destination) inject(fault func(http.ResponseWriter, *http.Request) bool) {
	d.locked(func() { d.fault = fault })
}

// takeWrites returns the writes since the last call.
func (d *destination) takeWrites() (writes []string) {
	d.locked(func() { writes, d.writes = d.writes, nil })
	return writes
}

// api models the routes that a release needs. A handler returns the response, or nil to refuse the request.
func (d *destination) api() http.Handler {
	mux := http.NewServeMux()
	route := func(method, path string, handle func(*http.Request, *githubRelease) any) {
		mux.HandleFunc(method+" "+strings.Replace(path, "REPO", "repos/"+repositoryName, 1), func(w http.ResponseWriter, r *http.Request) {
			var named *githubRelease
			if i := slices.IndexFunc(d.releases, func(r2 *githubRelease) bool { return strconv.Itoa(r2.ID) == r.PathValue("id") }); i >= 0 {
				named = d.releases[i]
			}
			response := handle(r, named)
			if response == nil {
				w.WriteHeader(http.StatusUnprocessableEntity)
			}
			_ = json.NewEncoder(w).Encode(response) // the client reports a broken connection
		})
	}
	route("GET", "/REPO", func(*http.Request, *githubRelease) any {
		return map[string]string{"html_url": "https://git.example.com/" + repositoryName}
	})
	route("GET", "/REPO/commits/tags/{tag}", func(r *http.Request, _ *githubRelease) any {
		if commit, ok := d.tags[r.PathValue("tag")]; ok {
			return map[string]string{"sha": commit}
		}
		return nil
	})
	route("GET", "/REPO/releases", func(r *http.Request, _ *githubRelease) any { return page(r, d.releases) })
	route("GET", "/REPO/releases/{id}/assets", func(r *http.Request, named *githubRelease) any { return page(r, named.assets) })
	route("POST", "/REPO/releases", func(r *http.Request, _ *githubRelease) any {
		d.lastID++
		created := &githubRelease{ID: d.lastID, UploadURL: fmt.Sprintf("%s/uploads/%d{?name,label}", d.server.URL, d.lastID)}
		d.releases = append(d.releases, created)
		return d.edit(r, created)
	})
	route("PATCH", "/REPO/releases/{id}", d.edit)
	route("POST", "/uploads/{id}", d.upload)
	route("DELETE", "/REPO/releases/assets/{asset}", func(r *http.Request, _ *githubRelease) any {
		for _, release := range d.releases {
			release.assets = slices.DeleteFunc(release.assets, func(a githubAsset) bool { return strconv.Itoa(a.ID) == r.PathValue("asset") })
		}
		return struct{}{}
	})
	return mux
}

// page returns short pages, so that a client that reads only the first one fails.
func page[T any](r *http.Request, all []T) []T {
	const size = 10
	number, _ := strconv.Atoi(r.URL.Query().Get("page"))
	first := min(max(number-1, 0)*size, len(all))
	return append([]T{}, all[first:min(first+size, len(all))]...)
}

func (d *destination) edit(r *http.Request, release *githubRelease) any {
	if json.NewDecoder(r.Body).Decode(release) != nil {
		return nil
	}
	if !release.Draft && !release.Prerelease && release.MakeLatest != "false" {
		d.latest = release.Tag
	}
	return release
}

func (d *destination) upload(r *http.Request, release *githubRelease) any {
	name, sum := r.URL.Query().Get("name"), sha256.New()
	_, err := io.Copy(sum, r.Body)
	if err != nil || r.ContentLength <= 0 || slices.ContainsFunc(release.assets, func(a githubAsset) bool { return a.Name == name }) {
		return nil
	}
	d.lastID++
	asset := githubAsset{ID: d.lastID, Name: name, State: "uploaded", Digest: fmt.Sprintf("sha256:%x", sum.Sum(nil))}
	release.assets = append(release.assets, asset)
	return asset
}

// release returns a copy of the only release or draft of a tag.
func (d *destination) release(t *testing.T, tag string) githubRelease {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	found := slices.DeleteFunc(slices.Clone(d.releases), func(r *githubRelease) bool { return r.Tag != tag })
	if len(found) != 1 {
		t.Fatalf("%s has %d releases", tag, len(found))
	}
	return *found[0]
}
