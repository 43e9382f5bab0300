package qingstor

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/fetch"
)

// fetching is a server that fetches from a loopback server as if 127.0.0.1 were
// public and all other loopback addresses private.
func fetching(t *testing.T, source http.HandlerFunc) (s *server, f *fetch.Fetcher, host string) {
	t.Helper()
	upstream := httptest.NewServer(source)
	t.Cleanup(upstream.Close)
	host = upstream.Listener.Addr().String()
	_, port, _ := net.SplitHostPort(host)
	s = newServer(t)
	f = fetch.New(fetch.Config{
		QueueTimeout: 100 * time.Millisecond,
		Hosts:        []string{host, "127.0.0.2:" + port, "LocalHost:" + port},
		Public:       func(a netip.Addr) bool { return a == netip.MustParseAddr("127.0.0.1") },
	})
	s.handler.Fetcher = f
	return s, f, host
}

func fetchFrom(source string, header ...string) request {
	return request{method: "PUT", target: "/mybucket/fetched", header: append([]string{"X-QS-Fetch-Source: " + source}, header...)}
}

func TestFetchObject(t *testing.T) {
	s, _, host := fetching(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" || r.Header.Get("Accept-Encoding") != "" {
			t.Errorf("asked with %v", r.Header)
		}
		switch r.URL.Path {
		case "/a b":
			w.Header().Set("Content-Type", "text/x-test")
			_, _ = w.Write([]byte("hello " + r.URL.RawQuery))
		case "/moved":
			http.Redirect(w, r, "/a%20b?x=1", http.StatusFound)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusTemporaryRedirect)
		case "/unknown-length":
			_ = http.NewResponseController(w).Flush()
		case "/cut":
			w.Header().Set("Content-Length", "9")
			_, _ = w.Write([]byte("abc"))
		case "/huge":
			w.Header().Set("Content-Length", "5368709121")
		case "/error":
			w.WriteHeader(500)
		default:
			http.NotFound(w, r)
		}
	})
	for _, source := range []string{"http://" + host + "/a%20b?x=1", host + "/a%20b?x=1", "http%3A%2F%2F" + host + "/a%2520b%3Fx=1", "http://" + host + "/moved"} {
		if a := s.must(t, fetchFrom(source), 201); a.header.Get("ETag") == "" {
			t.Errorf("%s: no ETag", source)
		}
		if a := s.must(t, request{method: "GET", target: "/mybucket/fetched"}, 200); a.body != "hello x=1" || a.header.Get("Content-Type") != "text/x-test" {
			t.Errorf("%s: got %v, type %s", source, a, a.header.Get("Content-Type"))
		}
		s.must(t, request{method: "DELETE", target: "/mybucket/fetched"}, 204)
	}
	s.refuses(t, fetchFrom(host+"/absent"), 404, "object_not_exists")
	for _, path := range []string{"/error", "/unknown-length", "/cut", "/loop"} {
		s.refuses(t, fetchFrom(host+path), 503, "upstream_failed")
	}
	s.refuses(t, fetchFrom(host+"/huge"), 400, "entity_too_large")
	for _, source := range []string{"", "ftp://" + host + "/", "http://user:secret@" + host + "/", "http://"} {
		s.refuses(t, fetchFrom(source), 400, "invalid_argument")
	}
	withBody := fetchFrom(host + "/a%20b")
	withBody.body = "x"
	s.refuses(t, withBody, 400, "invalid_request")
	s.must(t, request{method: "HEAD", target: "/mybucket/fetched"}, 404)
}

// The condition of a fetch is on what it replaces.
func TestFetchCondition(t *testing.T) {
	asked := 0
	s, _, host := fetching(t, func(w http.ResponseWriter, _ *http.Request) {
		asked++
		w.Header().Set("Last-Modified", testNow.Add(time.Hour).Format(http.TimeFormat)) // nobody's business
		_, _ = w.Write([]byte("fetched"))
	})
	since := func(d time.Duration) request {
		return fetchFrom(host+"/", "X-QS-Fetch-If-Unmodified-Since: "+testNow.Add(d).Format(http.TimeFormat))
	}
	s.refuses(t, since(0), 412, "precondition_failed") // there is nothing to replace
	s.must(t, request{method: "PUT", target: "/mybucket/fetched", body: "first"}, 201)
	s.refuses(t, since(-time.Second), 412, "precondition_failed")
	if a := s.must(t, request{method: "GET", target: "/mybucket/fetched"}, 200); a.body != "first" || asked > 0 {
		t.Errorf("%q after a refusal, %d asked", a.body, asked)
	}
	s.must(t, since(0), 201)
	if a := s.must(t, request{method: "GET", target: "/mybucket/fetched"}, 200); a.body != "fetched" {
		t.Errorf("got %q", a.body)
	}
	s.must(t, fetchFrom(host+"/", "X-QS-Fetch-If-Unmodified-Since: yesterday"), 201)
	s.breakRegistry(metadata.ErrUnavailable)
	s.refuses(t, since(0), 503, "service_unavailable")
}

// A fetch contacts only allowed servers at public addresses, whatever URL the client sends.
func TestFetchAsksNobodyElse(t *testing.T) {
	var asked []string
	var redirect string
	s, _, host := fetching(t, func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.Host+r.URL.Path)
		http.Redirect(w, r, redirect, http.StatusFound)
	})
	_, port, _ := net.SplitHostPort(host)
	private := "http://127.0.0.2:" + port + "/"
	for _, source := range []string{
		"http://other.test/", "http://127.0.0.1/", "https://127.0.0.1:443/", "http://127.0.0.1.:80/", private,
		"http://" + host + "@other.test/", "http://other.test/?" + host, "http://[::ffff:127.0.0.2]:" + port + "/",
	} {
		if a := s.do(t, fetchFrom(source)); a.status != 403 && a.status != 400 {
			t.Errorf("%s: %v", source, a)
		}
	}
	if len(asked) > 0 {
		t.Fatalf("asked %v", asked)
	}
	for _, redirect = range []string{private, "http://other.test/", "file:///etc/passwd", "//127.0.0.1:1/"} {
		if a := s.do(t, fetchFrom(host+"/start")); a.status != 403 && a.status != 503 {
			t.Errorf("redirected to %s: %v", redirect, a)
		}
	}
	if len(asked) != 4 {
		t.Errorf("asked %v", asked)
	}
	// A host name is checked by the address that it resolves to when the connection is made.
	s.handler.Fetcher = fetch.New(fetch.Config{Hosts: []string{"LocalHost:" + port}})
	s.refuses(t, fetchFrom("http://localhost:"+port+"/"), 403, "permission_denied")
	if len(asked) != 4 {
		t.Errorf("asked %v", asked)
	}
}

func TestFetchIsOffByDefault(t *testing.T) {
	s, _, host := fetching(t, func(http.ResponseWriter, *http.Request) { t.Error("the source was contacted") })
	s.handler.Fetcher = NewHandler(Config{}).(*handler).Fetcher
	s.refuses(t, fetchFrom(host), 501, "not_implemented")
}

func TestFetchesAtATime(t *testing.T) {
	s, f, host := fetching(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("x")) })
	begin := func(ctx context.Context, path string) (*fetch.Download, error) {
		d, err := f.Open(ctx, &url.URL{Scheme: "http", Host: host, Path: "/" + path})
		if err == nil {
			t.Cleanup(d.Close)
		}
		return d, err
	}
	same, err := begin(t.Context(), "same")
	if err != nil {
		t.Fatal(err)
	}
	s.refuses(t, fetchFrom(host+"/same"), 409, "fetch_in_process")
	for _, source := range strings.Split("12345", "") {
		if _, err := begin(t.Context(), source); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := begin(t.Context(), "6"); !errors.Is(err, fetch.ErrThrottled) {
		t.Errorf("a client that has most fetches gets another: %v", err)
	}
	for _, source := range strings.Split("78", "") {
		if _, err := begin(shares.With(t.Context(), shares.Client{User: "usr-" + source, Address: netip.AddrFrom4([4]byte{source[0]})}, nil), source); err != nil {
			t.Errorf("another client: %v", err)
		}
	}
	s.refuses(t, fetchFrom(host+"/another"), 429, "fetch_throttled")
	same.Close()
	s.must(t, fetchFrom(host+"/same"), 201)
	s.must(t, fetchFrom(host+"/same"), 201) // it is over
}

// URLs of other stores carry signatures. A fetch that fails tells the log why, and
// none of them.
func TestFailedFetchesKeepSecrets(t *testing.T) {
	s, _, host := fetching(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/reset":
			panic(http.ErrAbortHandler)
		case "/cut":
			w.Header().Set("Content-Length", "9")
			_, _ = w.Write([]byte("abc"))
		case "/nowhere":
			w.Header().Set("Location", "http://[nowhere/?signature=hunter2 hunter2")
			w.WriteHeader(http.StatusFound)
		default:
			http.Redirect(w, r, "/loop?signature=hunter2", http.StatusFound)
		}
	})
	paths := []string{"/reset", "/cut", "/nowhere", "/loop"}
	for _, path := range paths {
		s.refuses(t, fetchFrom(host+path+"?signature=hunter2"), 503, "upstream_failed")
	}
	log := s.log()
	if strings.Contains(log, "hunter2") || strings.Count(log, "the source failed") != len(paths) || !strings.Contains(log, "too many redirects") {
		t.Errorf("log:\n%s", log)
	}
}
