package changes

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestMigrationIsComplete(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	shared := startSite(t, 1)
	for name, test := range map[string]func(s site, name string){
		"cut-short": indexSurvivesOddListings, "late": finishNamesLateChanges, "cut-at-finish": aShortListingDeletesNothing,
		"canceled": cancelKeepsLockedVersions, "etags": otherETagsAreReadTwice, "checksum": aWrongChecksumIsNotKept,
		"settings": settingsAreReportedOrKept, "gzip": gzipObjectsStayAsStored, "proxy": aProxyIsAnOutage,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(shared.in(t), name)
		})
	}
}

func (m *migration) end() admin.MigrationComparison {
	m.T.Helper()
	c, err := m.operator().EndMigration(m.T.Context(), m.name, admin.EndOptions{Limit: 100})
	m.Must(err)
	return c
}

func (m *migration) catchUp(deletes bool) admin.MigrationComparison {
	m.T.Helper()
	c, err := m.operator().CatchUpMigration(m.T.Context(), m.name, admin.CatchUpOptions{Delete: deletes, Limit: 100})
	m.Must(err)
	return c
}

func (m *migration) wantDifferences(c admin.MigrationComparison, want string) {
	m.T.Helper()
	var got []string
	for _, d := range c.Differences {
		got = append(got, d.Key+":"+d.Kind)
	}
	if strings.Join(got, " ") != want || c.Left != int64(len(got)) || want != "" && c.Migration.Ended() {
		m.T.Fatalf("the comparison is %+v, want %s", c, want)
	}
}

func fillFolders(store *memoryStore) {
	for i := range 30 {
		store.put(fmt.Sprint([]string{"app/", "app-worker/", "app/deep/", "z"}[i%4], i%24), fmt.Sprint("data ", i))
	}
}

func indexSurvivesOddListings(s site, name string) {
	for i := range 4 {
		store := &memoryStore{versioning: []string{"", storeEnabled}[i%2], directoryOrder: i >= 2}
		fillFolders(store)
		if !store.directoryOrder {
			store.cutListings(func(q url.Values) bool { return !q.Has("delimiter") && continues(q) })
		}
		m := s.newMigration(fmt.Sprint(name, i), store, "old")
		m.start()
		m.until("the index", func(status admin.Migration) bool { return !status.Indexed.IsZero() })
		m.bucket().wantVersions("when it opens", store.snapshot())
		m.await(admin.MigrationCopied)
		m.wantDifferences(m.end(), "")
	}
}

func finishNamesLateChanges(s site, name string) {
	store := &memoryStore{}
	store.put("rolled-back", "first")
	first := store.snapshot()
	for _, key := range []string{"both", "client-deleted", "client-written", "gone", "overwritten", "rolled-back"} {
		store.put(key, "old")
	}
	m := s.newMigration(name, store, "old")
	m.start()
	m.await(admin.MigrationCopied)
	b := m.bucket()
	b.ok("PUT", "both", "", "client")
	store.restore(append(store.snapshot()[1:], first...))
	store.add(storedVersion{key: "gone", marker: true})
	for _, key := range []string{"both", "client-deleted", "client-written", "late", "overwritten"} {
		store.put(key, "late")
	}
	written := time.Now()
	s.Eventually("the next millisecond, which is the precision of the registry", func() bool { return time.Since(written) > time.Millisecond })
	b.ok("DELETE", "client-deleted", "", "")
	b.ok("PUT", "client-written", "", "client")

	if _, err := m.operator().FinishMigration(s.T.Context(), name); !errors.Is(err, admin.ErrRefused) || !strings.Contains(err.Error(), `"late" (missing)`) {
		s.T.Errorf("the released route returns %v", err)
	}
	m.await(admin.MigrationDiffers)
	m.wantFinding()
	m.wantDifferences(m.end(), "both:conflict gone:deleted late:missing overwritten:newer rolled-back:older")
	m.wantDifferences(m.catchUp(false), "both:conflict gone:deleted rolled-back:older")
	m.wantDifferences(m.catchUp(true), "both:conflict")
	b.ok("PUT", "both", "", "decided")
	m.await(admin.MigrationDiffers)
	m.wantDifferences(m.end(), "")
	m.await(admin.MigrationFinished)
	var want []storedVersion
	for key, data := range map[string]string{"both": "decided", "client-written": "client", "late": "late", "overwritten": "late", "rolled-back": "first"} {
		want = append(want, storedVersion{key: key, id: "null", data: data})
	}
	b.wantVersions("at the end", want)
}

func aShortListingDeletesNothing(s site, name string) {
	store := &memoryStore{}
	store.put("a/1", "data")
	m := s.newMigration(name, store, "old")
	m.start()
	m.await(admin.MigrationCopied)
	store.cutListings(func(q url.Values) bool { return q.Get("prefix") == "a/" })
	m.wantDifferences(m.catchUp(true), "a/1:unlisted")
	m.wantDifferences(m.end(), "a/1:unlisted")
	m.inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if readsData(r) {
			next = http.NotFoundHandler()
		}
		next.ServeHTTP(w, r)
	})
	if c, err := m.operator().CatchUpMigration(s.T.Context(), name, admin.CatchUpOptions{Delete: true}); err == nil {
		s.T.Errorf("a proxy's 404 was believed: %+v", c)
	}
	m.bucket().wantVersions("afterwards", store.snapshot())
}

func cancelKeepsLockedVersions(s site, name string) {
	old := s.bucketAt(s.s3URL(1), name+"-old")
	old.ok("PUT", "", "", "", "x-amz-bucket-object-lock-enabled", "true")
	old.ok("PUT", "here", "", "data")
	old.ok("PUT", "there", "", "data", "x-amz-object-lock-legal-hold", "ON")
	m := s.newMigration(name, s.asSource(), old.Bucket())
	m.startPaused()
	m.bucket().ok("HEAD", "there", "", "")
	hold := "<LegalHold><Status>ON</Status></LegalHold>"
	m.bucket().ok("PUT", "here", "legal-hold", hold, "Content-MD5", contentMD5(hold))
	_, err := m.operator().CancelMigration(s.T.Context(), name)
	s.Must(err)
	if _, err = m.operator().CancelMigration(s.T.Context(), name); !errors.Is(err, admin.ErrRefused) || !strings.Contains(err.Error(), `"here"`) {
		s.T.Errorf("got %v", err)
	}
	m.start()
	m.await(admin.MigrationDiffers)
	_, err = m.operator().CancelMigration(s.T.Context(), name)
	s.Must(err)
	if status := m.await(admin.MigrationCanceled); status.Dropped.Versions != 1 || !status.NeedsAttention() || m.bucket().ok("GET", "here", "", "").Body != "data" {
		s.T.Errorf("%+v", status)
	}
}

// damaging changes the first byte of the chosen responses, each time in another way.
func damaging(chosen func(*http.Request) bool) fault {
	var n atomic.Int32
	return rewriting(func(r *http.Request) bool { return readsData(r) && chosen(r) }, func(body string) string {
		if body == "" {
			return ""
		}
		return string([]byte{0x80 | byte(n.Add(1))}) + body[1:]
	})
}

func otherETagsAreReadTwice(s site, name string) {
	store := &memoryStore{}
	store.add(storedVersion{key: "from-2019", data: "data", etag: strings.Repeat("1", 32) + "-1"})
	store.add(storedVersion{key: "no-compat", data: "data", etag: strings.Repeat("2", 32)})
	store.add(storedVersion{key: "sse-s3", data: "data", header: http.Header{"X-Amz-Server-Side-Encryption": {"AES256"}}})
	m := s.newMigration(name, store, "old")
	m.startPaused()
	m.bucket().wantVersions("through the source", store.snapshot())
	m.inject(damaging(func(*http.Request) bool { return true }))
	if r, err := m.bucket().try("GET", "sse-s3", "", ""); err == nil {
		s.T.Errorf("a client got %q", r.Body)
	}
	m.start()
	if status := m.await(admin.MigrationFailed); status.Failed != 3 || len(status.Warnings) != 1 || !strings.Contains(status.Warnings[0], "2 of 3 sampled") {
		s.T.Errorf("%+v", status)
	}
	m.inject(nil)
	m.start()
	m.await(admin.MigrationCopied)
	if status := m.end().Migration; status.State != admin.MigrationFinished || fmt.Sprint(status.Unverified) != "[{from-2019 null} {no-compat null}]" {
		s.T.Errorf("%+v", status)
	}
	m.bucket().wantVersions("at the end", store.snapshot())
}

func aWrongChecksumIsNotKept(s site, name string) {
	store := &memoryStore{}
	for _, key := range []string{"read", "unread"} {
		store.add(storedVersion{key: key, data: "123456789", header: http.Header{"X-Amz-Checksum-Crc32": {"AAAAAA=="}}})
	}
	m := s.newMigration(name, store, "old")
	sum := func(key string) string {
		return m.bucket().ok("HEAD", key, "", "", "x-amz-checksum-mode", "ENABLED").Header.Get("X-Amz-Checksum-Crc32")
	}
	m.startPaused()
	before := sum("read")
	m.start()
	m.await(admin.MigrationCopied)
	if got := []string{before, sum("read"), sum("unread")}; !slices.Equal(got, []string{"", "y/Q5Jg==", "y/Q5Jg=="}) {
		s.T.Errorf("the checksums are %q", got)
	}
}

func settingsAreReportedOrKept(s site, name string) {
	store := &memoryStore{versioning: "<Status>Suspended</Status><ExcludedPrefixes><Prefix>tmp/</Prefix></ExcludedPrefixes><ExcludeFolders>true</ExcludeFolders>"}
	m := s.newMigration(name, store, "old")
	m.bucket().ok("PUT", "", "", "")
	m.bucket().ok("PUT", "", "versioning", "<VersioningConfiguration>"+storeEnabled+"</VersioningConfiguration>")
	m.start()
	got := strings.Join(m.await(admin.MigrationCopied).NotCopied, ", ")
	if got != "prefixes excluded from versioning, folders excluded from versioning, suspended versioning (it stays enabled here)" {
		s.T.Errorf("not copied: %s", got)
	}
	if state := m.bucket().ok("GET", "", "versioning", "").Body; !strings.Contains(state, "Enabled") {
		s.T.Errorf("versioning is %s", state)
	}

	plain := &memoryStore{}
	m = s.newMigration(name+"-later", plain, "old")
	m.start()
	m.await(admin.MigrationCopied)
	m.inject(rewriting(func(r *http.Request) bool { return r.URL.Query().Has("versioning") }, strings.NewReplacer("></", ">"+storeEnabled+"</").Replace))
	m.wantDifferences(m.end(), ":settings")
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

// The store decompresses unless the request accepts gzip, and its proxy compresses if it does.
// Neither sends the length of a text.
func gzipObjectsStayAsStored(s site, name string) {
	store, text := &memoryStore{}, strings.Repeat("text ", 100)
	store.add(storedVersion{key: "packed", data: gzipped(text), etag: "opaque", header: http.Header{"Content-Encoding": {"gzip"}}})
	store.add(storedVersion{key: "plain", data: text, etag: "opaque"})
	m := s.newMigration(name, store, "old")
	m.inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		accepts := r.Header.Get("Accept-Encoding") == "gzip"
		if r.URL.RawQuery != "" || accepts && r.URL.Path == "/old/packed" {
			next.ServeHTTP(w, r)
			return
		}
		response, body := httptest.NewRecorder(), text
		next.ServeHTTP(response, r)
		maps.Copy(w.Header(), response.Header())
		w.Header().Del("Content-Length")
		if w.Header().Del("Content-Encoding"); accepts {
			w.Header().Set("Content-Encoding", "gzip")
			body = gzipped(text)
		}
		s.Must(http.NewResponseController(w).Flush())
		io.WriteString(w, body)
	})
	m.start()
	m.await(admin.MigrationCopied)
	m.bucket().wantVersions("after the copy", store.snapshot())
	for key, want := range map[string]string{"packed": "gzip", "plain": ""} {
		if got := m.bucket().ok("HEAD", key, "", "").Header.Get("Content-Encoding"); got != want {
			s.T.Errorf("%s has the encoding %q", key, got)
		}
	}
}

// The proxy hides only some requests, so the bucket's listing works throughout.
func aProxyIsAnOutage(s site, name string) {
	old := s.bucketAt(s.s3URL(1), name+"-old")
	old.ok("PUT", "", "", "")
	old.ok("PUT", "k", "", "data", "x-amz-tagging", "a=b")
	page := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html><body>Back soon</body></html>") })
	for i, proxy := range []http.Handler{http.NotFoundHandler(), page} {
		for j, hidden := range []func(*http.Request) bool{readsData, func(r *http.Request) bool { return r.URL.Query().Has("tagging") }} {
			m := s.newMigration(fmt.Sprint(name, i, "-", j), s.asSource(), old.Bucket())
			m.inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if w = (withoutTagCount{w}); hidden(r) {
					next = proxy
				}
				next.ServeHTTP(w, r)
			})
			m.start()
			if status := m.await(admin.MigrationRetrying); status.Failed != 0 || status.Left.Versions != 1 {
				s.T.Errorf("%+v", status)
			}
			m.inject(nil)
			m.await(admin.MigrationCopied)
			m.bucket().wantHistory("after the outage", old.history())
		}
	}
}

// withoutTagCount leaves out the header that would reveal missing tags.
type withoutTagCount struct{ http.ResponseWriter }

func (w withoutTagCount) WriteHeader(status int) {
	w.Header().Del("X-Amz-Tagging-Count")
	w.ResponseWriter.WriteHeader(status)
}
