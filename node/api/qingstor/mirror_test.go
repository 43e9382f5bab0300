package qingstor

import (
	"bytes"
	"context"
	"image"
	"image/png"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/api/s3"
)

// mirrored is a bucket whose mirror source is a local server.
type mirrored struct {
	*bothAPIs
	host  string
	asked atomic.Int64
}

func newMirrored(t *testing.T, source http.HandlerFunc) *mirrored {
	m := &mirrored{bothAPIs: newBothAPIs(t)}
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.asked.Add(1)
		source(w, r)
	}))
	t.Cleanup(site.Close)
	m.host = site.Listener.Addr().String()
	m.allow(fetch.Config{Hosts: []string{m.host}, Public: netip.Addr.IsLoopback})
	m.must(testKey, byS3("PUT", "/mybucket", ""), m.setting())
	return m
}

func (m *mirrored) setting() apiRequest {
	return byQingStor("PUT", "/mybucket?mirror", `{"source_site":"http://`+m.host+`/old"}`)
}

func (m *mirrored) allow(cfg fetch.Config) {
	qs := m.qs.(*handler)
	qs.Fetcher = fetch.New(cfg)
	m.s3 = s3.NewHandler(s3.Config{Registry: m.registry, Objects: qs.Objects, Keys: testKeys, Now: qs.Now, Fetcher: qs.Fetcher})
}

// expect sends a request as the owner, and checks the response and how often the source was asked.
func (m *mirrored) expect(r apiRequest, status int, text string, asked int64) http.Header {
	m.t.Helper()
	before := m.asked.Load()
	w := m.send(testKey, r)
	if n := m.asked.Load() - before; w.Code != status || !strings.Contains(w.Body.String(), text) || n != asked {
		m.t.Errorf("%s %s = %d %q after %d requests to the source; want %d %q after %d", r.method, r.target, w.Code, w.Body, n, status, text, asked)
	}
	return w.Header()
}

func echoPath(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "max-age=5")
	w.Header().Set("Set-Cookie", "a=b")
	io.WriteString(w, r.URL.Path)
}

func TestMirrorInBothAPIs(t *testing.T) {
	for name, by := range map[string]func(string, string, string, ...string) apiRequest{"qingstor": byQingStor, "s3": byS3} {
		t.Run(name, func(t *testing.T) {
			unlisted := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("an unlisted server was contacted") }))
			defer unlisted.Close()
			m := newMirrored(t, func(w http.ResponseWriter, r *http.Request) {
				switch strings.TrimPrefix(r.URL.Path, "/old/") {
				case "absent":
					http.NotFound(w, r)
				case "error":
					w.WriteHeader(http.StatusForbidden)
				case "cut":
					w.Header().Set("Content-Length", "9")
					io.WriteString(w, "abc")
				case "huge":
					w.Header().Set("Content-Length", "5368709121")
				case "away":
					http.Redirect(w, r, unlisted.URL, http.StatusFound)
				default:
					echoPath(w, r)
				}
			})
			failed := map[string]string{"qingstor": "upstream_failed", "s3": "ServiceUnavailable"}[name]
			m.expect(by("HEAD", "/mybucket/a%20b", ""), 404, "", 0)
			m.expect(by("GET", "/mybucket/a%20b", "", "Range: bytes=5-"), 206, "a b", 1)
			if h := m.expect(by("GET", "/mybucket/a%20b", ""), 200, "/old/a b", 0); h.Get("Cache-Control") != "max-age=5" || h.Get("Set-Cookie") != "" {
				t.Errorf("headers %v", h)
			}
			m.expect(by("DELETE", "/mybucket/a%20b", ""), 204, "", 0)
			m.expect(by("GET", "/mybucket/a%20b", ""), 200, "/old/a b", 1)
			m.expect(by("GET", "/mybucket/absent", ""), 404, "", 1)
			m.expect(by("GET", "/mybucket/a/../../secret", ""), 404, "", 0)
			for _, key := range []string{"error", "cut", "huge", "away"} {
				m.expect(by("GET", "/mybucket/"+key, ""), 503, failed, 1)
				m.expect(by("HEAD", "/mybucket/"+key, ""), 404, "", 0)
			}
			m.expect(byQingStor("PUT", "/mybucket?mirror", `{"source_site":"`+unlisted.URL+`"}`), 400, "fetch_hosts", 0)

			before := m.asked.Load()
			if w := m.send(otherKey, by("GET", "/mybucket/private", "")); w.Code != 403 || m.asked.Load() != before {
				t.Errorf("a user without access got %d, or started a download", w.Code)
			}

			m.must(testKey, byS3("PUT", "/mybucket?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
			m.expect(by("GET", "/mybucket/v?"+map[string]string{"qingstor": "version_id", "s3": "versionId"}[name]+"=null", ""), 404, "", 0)
			m.expect(by("GET", "/mybucket/v", ""), 200, "/old/v", 1)
			m.expect(by("DELETE", "/mybucket/v", ""), 204, "", 0)
			m.expect(by("GET", "/mybucket/v", ""), 404, "", 0)

			// The operator withdraws the host, or its address is not public.
			for _, cfg := range []fetch.Config{{}, {Hosts: []string{m.host}}} {
				m.allow(cfg)
				m.expect(by("GET", "/mybucket/new", ""), 503, failed, 0)
				m.expect(m.setting(), 400, "invalid_request", 0)
			}
			m.must(testKey, byQingStor("DELETE", "/mybucket?mirror", ""))
			m.expect(by("GET", "/mybucket/new", ""), 404, "", 0)
		})
	}
}

func TestMirrorOfAnEarlierReleaseIsInactive(t *testing.T) {
	m := newMirrored(t, echoPath)
	m.registry.check(m.registry.ChangeSetting(t.Context(), testBucket, metadata.SettingMirror, []byte(m.setting().body)))
	m.expect(byQingStor("GET", "/mybucket?mirror", ""), 200, m.setting().body, 0)
	m.expect(byQingStor("GET", "/mybucket/a", ""), 404, "", 0)
	m.must(testKey, m.setting())
	m.expect(byQingStor("GET", "/mybucket/a", ""), 200, "/old/a", 1)
}

func TestMirrorProvidesImages(t *testing.T) {
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 4, 4))); err != nil {
		t.Fatal(err)
	}
	m := newMirrored(t, func(w http.ResponseWriter, _ *http.Request) { w.Write(picture.Bytes()) })
	m.expect(byQingStor("GET", "/mybucket/a.png?image&action=resize:w_2", ""), 200, "PNG", 1)
}

func TestMirrorThatPointsAtItself(t *testing.T) {
	var m *mirrored
	m = newMirrored(t, func(w http.ResponseWriter, r *http.Request) {
		if m.asked.Load() > 3 {
			return // a loop
		}
		w.WriteHeader(m.send(testKey, byS3("GET", "/mybucket"+r.URL.Path, "", fetch.MirrorHeader+": "+r.Header.Get(fetch.MirrorHeader))).Code)
	})
	m.expect(byQingStor("GET", "/mybucket/a", ""), 404, "object_not_exists", 1)
}

func TestWriteDuringAMirrorDownloadWins(t *testing.T) {
	var m *mirrored
	m = newMirrored(t, func(w http.ResponseWriter, r *http.Request) {
		if put := m.send(testKey, byS3("PUT", "/mybucket/a", "newer")); put.Code != 200 {
			t.Errorf("PUT = %d", put.Code)
		}
		echoPath(w, r)
	})
	m.expect(byQingStor("GET", "/mybucket/a", ""), 200, "newer", 1)
}

// waitingContext reports when a request first waits for it.
type waitingContext struct {
	context.Context
	waits func()
}

func (c waitingContext) Done() <-chan struct{} {
	c.waits()
	return c.Context.Done()
}

func TestMissesShareOneDownloadThatOutlastsItsClient(t *testing.T) {
	started, release := make(chan struct{}, 10), make(chan struct{})
	m := newMirrored(t, func(w http.ResponseWriter, r *http.Request) {
		started <- struct{}{}
		<-release
		echoPath(w, r)
	})
	qs := m.qs.(*handler)
	bucket, err := qs.Objects.BucketPermissions(t.Context(), testBucket)
	m.registry.check(err)
	read := func(ctx context.Context) error {
		r := fetch.Read{Bucket: &bucket}
		r.Target.Bucket, r.Target.Key, r.Target.Judge = testBucket, "a", qs.Objects.NewJudge(t.Context())
		_, err := qs.Fetcher.ReadMirrored(ctx, qs.Objects, r)
		return err
	}
	var readers, waiting sync.WaitGroup
	first, leave := context.WithCancel(t.Context())
	readers.Go(func() { _ = read(first) }) // its result depends on when it notices the cancellation
	<-started
	leave()
	for range 4 {
		waiting.Add(1)
		readers.Go(func() {
			waits := sync.OnceFunc(waiting.Done)
			defer waits()
			if err := read(waitingContext{t.Context(), waits}); err != nil {
				t.Error(err)
			}
		})
	}
	waiting.Wait()
	close(release)
	readers.Wait()
	if n := m.asked.Load(); n != 1 {
		t.Errorf("%d requests to the source", n)
	}
}
