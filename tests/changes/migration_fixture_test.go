package changes

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/admin"
)

func (b bucketClient) wantStatus(status int, method, key string) {
	b.site.T.Helper()
	if r, err := b.try(method, key, "", ""); r.Status != status {
		b.site.T.Errorf("%s %q: status %d (%v), want %d", method, key, r.Status, err, status)
	}
}

// history describes every version: its entry in the listing, data, headers, tags and parts.
// Headers whose names contain one of the words in without are left out.
func (b bucketClient) history(without ...string) (lines []string) {
	b.site.T.Helper()
	page, err := b.ListVersions(b.site.T.Context(), "", "")
	b.site.Must(err)
	without = append(without, "Date", "Id-2", "Request-Id")
	for _, e := range page.Entries {
		line, version := fmt.Sprintf("%#v", e), "versionId="+url.QueryEscape(e.VersionID)
		if !e.DeleteMarker {
			r := b.ok("GET", e.Key, version, "", "x-amz-checksum-mode", "ENABLED")
			maps.DeleteFunc(r.Header, func(name string, _ []string) bool {
				return !strings.Contains(name, "Lock") && slices.ContainsFunc(without, func(word string) bool { return strings.Contains(name, word) })
			})
			line += fmt.Sprintf(" %x %v %s", md5.Sum([]byte(r.Body)), r.Header, b.ok("GET", e.Key, version+"&tagging", "").Body)
		}
		if strings.Contains(e.ETag, "-") {
			line += b.ok("GET", e.Key, version+"&partNumber=2", "").Body + b.ok("GET", e.Key, version, "", "Range", "bytes=3-9").Body
		}
		lines = append(lines, line)
	}
	return lines
}

func (b bucketClient) wantHistory(when string, want []string, without ...string) {
	b.site.T.Helper()
	got := b.history(without...)
	if len(got) != len(want) {
		b.site.T.Fatalf("%s: %d versions, want %d", when, len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			b.site.T.Errorf("%s:\ngot  %s\nwant %s", when, got[i], want[i])
		}
	}
}

// twoParts are the sizes of the parts of a multipart object. The second part is "bbbbbbb".
var twoParts = []int{5<<20 + 1, 7}

// migration migrates a bucket through a gateway that can inject faults. The gateway fails the test
// on any request that could write.
type migration struct {
	site
	name    string
	via     int // the node that gets the requests; 0 for the first that runs
	fault   atomic.Pointer[fault]
	held    atomic.Int64
	started atomic.Bool
	gateway *httptest.Server
	conns   atomic.Int64 // that the gateway still serves
}

// newMigration adds the target name, for the bucket from of a store. Its bucket is name too.
func (s site) newMigration(name string, store http.Handler, from string) *migration {
	m := &migration{site: s, name: name}
	gateway := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			s.T.Errorf("the source got %s %s", r.Method, r.URL)
		}
		if f := *m.fault.Load(); f != nil {
			f(w, r, store)
		} else {
			store.ServeHTTP(w, r)
		}
	}))
	gateway.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			m.conns.Add(1)
		case http.StateClosed, http.StateHijacked:
			m.conns.Add(-1)
		}
	}
	gateway.Start()
	m.gateway = gateway
	m.inject(nil)
	s.T.Cleanup(func() {
		gateway.CloseClientConnections()
		gateway.Close()
	})
	_, err := s.Admin(1).AddTarget(s.T.Context(), admin.TargetRequest{
		Name: name, Type: "s3", URL: &gateway.URL, Bucket: &from, AccessKeyID: &rootKey.AccessKeyID, Secret: &rootKey.Secret,
	})
	s.Must(err)
	return m
}

// asSource serves a site's S3 API with short pages.
func (s site) asSource() http.Handler {
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 32}
	s.T.Cleanup(transport.CloseIdleConnections)
	return &httputil.ReverseProxy{
		Transport:    transport,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.RequestURI = "http", s.Addrs(1).S3, ""
			if r.In.URL.Query().Has("encoding-type") {
				r.Out.URL.RawQuery += "&max-keys=3"
			}
			rootKey.Sign(r.Out, signature.UnsignedPayload, time.Now())
		},
	}
}

// independentStore returns gofakes3, and its bucket "old".
func (s site) independentStore(options ...gofakes3.Option) (http.Handler, bucketClient) {
	store := gofakes3.New(s3mem.New(), options...).Server()
	server := httptest.NewServer(store)
	s.T.Cleanup(server.Close)
	b := s.bucketAt(server.URL, "old")
	b.ok("PUT", "", "", "")
	return store, b
}

func (m *migration) inject(f fault) { m.fault.Store(&f) }

func sourceDown(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	w.WriteHeader(http.StatusBadGateway)
}

// readsData reports whether r asks for the bytes of an object.
func readsData(r *http.Request) bool {
	query := r.URL.Query()
	query.Del("versionId")
	query.Del("partNumber")
	return r.Method == http.MethodGet && len(query) == 0
}

// hold makes the chosen requests wait until release is called.
func (m *migration) hold(chosen func(*http.Request) bool) (release func()) {
	released := make(chan struct{})
	m.inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if m.exists(r) && chosen(r) {
			m.held.Add(1)
			select {
			case <-released:
			case <-r.Context().Done():
			}
			m.held.Add(-1)
		}
		next.ServeHTTP(w, r)
	})
	release = sync.OnceFunc(func() { close(released) })
	m.T.Cleanup(release)
	return release
}

// exists reports whether the migration has started. Until then, reads are those of its sample.
func (m *migration) exists(r *http.Request) bool {
	if !m.started.Load() {
		_, err := m.operator().Migration(r.Context(), m.name, 0)
		m.started.CompareAndSwap(false, err == nil)
	}
	return m.started.Load()
}

func contentMD5(body string) string {
	sum := md5.Sum([]byte(body))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// running returns a node that is not stopped.
func (m *migration) running() (i int) {
	for i = max(m.via, 1); i < m.Nodes && m.Node(i) == nil; {
		i++
	}
	return i
}

func (m *migration) operator() *admin.Client { return m.Admin(m.running()) }

func (m *migration) bucket() bucketClient { return m.bucketAt(m.s3URL(m.running()), m.name) }

func (m *migration) start() {
	m.T.Helper()
	_, err := m.operator().StartMigrationFor(m.T.Context(), admin.MigrationStart{Bucket: m.name, From: m.name})
	m.Must(err)
}

func (m *migration) until(what string, reached func(admin.Migration) bool) (status admin.Migration) {
	m.T.Helper()
	operator := m.operator()
	m.Await(what, func() (err error) {
		if status, err = operator.Migration(m.T.Context(), m.name, 10); err == nil && !reached(status) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
	return status
}

func (m *migration) await(state string) admin.Migration {
	m.T.Helper()
	return m.until(state, func(status admin.Migration) bool { return status.State == state })
}

// startPaused indexes the source and copies nothing that has data.
func (m *migration) startPaused() {
	m.T.Helper()
	release := m.hold(readsData)
	m.start()
	m.pause()
	release()
}

// pause waits for a held copy, and then until the pause has ended all copies.
func (m *migration) pause() {
	m.T.Helper()
	m.await(admin.MigrationCopying)
	m.Eventually("a copy", func() bool { return m.held.Load() > 0 })
	_, err := m.operator().PauseMigration(m.T.Context(), m.name)
	m.Must(err)
	m.Eventually("the end of the copies", func() bool { return m.held.Load() == 0 })
	m.drainGateway()
}

// drainGateway waits until no request that was sent earlier can reach the next injected fault.
func (m *migration) drainGateway() {
	m.T.Helper()
	// Connections are accepted in order, so all earlier ones are counted once the gateway has closed this one.
	last, err := net.Dial("tcp", m.gateway.Listener.Addr().String())
	m.Must(err)
	defer last.Close()
	m.Must(last.(*net.TCPConn).CloseWrite())
	_, err = io.Copy(io.Discard, last)
	m.Must(err)
	m.Eventually("the gateway is idle", func() bool {
		m.gateway.CloseClientConnections()
		return m.conns.Load() == 0
	})
}

func (m *migration) wantFinding() {
	m.T.Helper()
	status, err := m.operator().Status(m.T.Context())
	m.Must(err)
	if !slices.ContainsFunc(status.Reasons, func(r admin.Reason) bool {
		return r.Code == admin.ReasonMigrationFailing && strings.Contains(r.Message, m.name)
	}) {
		m.T.Errorf("no finding for %s in %+v", m.name, status.Reasons)
	}
}

// rewriting returns a fault that edits the bodies of the chosen responses.
func rewriting(chosen func(*http.Request) bool, edit func(body string) string) fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if !chosen(r) {
			next.ServeHTTP(w, r)
			return
		}
		response := httptest.NewRecorder()
		next.ServeHTTP(response, r)
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		io.WriteString(w, edit(response.Body.String()))
	}
}
