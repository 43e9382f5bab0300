package changes

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

var unusualKeys = []string{"a//b", "../x", "/", "a b+c%2F", "dir/", "é/日本", "\x01\n<&>"}

func fillVault(b bucketClient) {
	b.ok("PUT", "", "", "", "x-amz-bucket-object-lock-enabled", "true")
	for _, key := range unusualKeys {
		b.ok("PUT", key, "", "data of "+key)
	}
	until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	b.ok("PUT", "history", "", "1", "x-amz-object-lock-mode", "COMPLIANCE", "x-amz-object-lock-retain-until-date", until)
	b.ok("DELETE", "history", "", "")
	b.ok("PUT", "history", "", "2", "x-amz-object-lock-legal-hold", "ON", "x-amz-tagging", "a=b%20c&d=")
	b.ok("PUT", "history", "", "")
	b.ok("PUT", "history", "", "3", "Content-Type", "text/x", "Content-Encoding", "gzip", "Cache-Control", "no-cache", "x-amz-meta-colour", "grün")
	b.ok("DELETE", "dir/", "", "")
	b.ok("PUT", "secret", "", "encrypted", "x-amz-server-side-encryption", "AES256")
	b.putParts("parts", twoParts)
	lock := "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>3</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
	b.ok("PUT", "", "object-lock", lock, "Content-MD5", contentMD5(lock))
}

func TestMigrationFromPartstore(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, nodes := range []int{1, 6} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			other, s := startSite(t, 1), startSite(t, nodes)
			old := other.bucketAt(other.s3URL(1), "vault")
			fillVault(old)
			m := s.newMigration("vault", other.asSource(), "vault")

			release := m.hold(func(r *http.Request) bool { return r.URL.Query().Has("key-marker") })
			m.start()
			m.Eventually("the second page", func() bool { return m.held.Load() > 0 })
			m.bucket().wantStatus(503, "GET", "secret")
			m.bucket().wantStatus(503, "PUT", "new")
			releaseData := m.hold(readsData)
			release()
			m.pause()
			releaseData()

			// Nothing is copied, yet clients see everything.
			s.bucketAt(s.s3URL(nodes), "vault").wantHistory("through the source", old.history("Encryption", "Checksum"), "Encryption", "Checksum")
			m.inject(sourceDown)
			m.bucket().wantStatus(503, "GET", "secret")
			m.bucket().wantStatus(404, "GET", "never written")

			// The leader dies between the two parts of an object.
			release = m.hold(func(r *http.Request) bool { return r.URL.Query().Get("partNumber") == "2" })
			m.start()
			m.until("all but one version", func(status admin.Migration) bool { return status.Left.Versions == 1 && m.held.Load() > 0 })
			leader := s.leader()
			s.Must(s.Kill(leader))
			release()
			if nodes == 1 {
				s.Must(s.Start(leader))
			}
			status := m.await(admin.MigrationCopied)
			if status.Copied != status.Total || status.Total.Versions != 13 || status.DeleteMarkers != 2 || status.SizeOnly > 1 {
				t.Errorf("%+v", status)
			}
			_, err := m.operator().FinishMigration(t.Context(), "vault")
			s.Must(err)

			m.inject(sourceDown)
			m.bucket().wantHistory("after the migration", old.history())
			if got, want := m.bucket().ok("GET", "", "object-lock", "").Body, old.ok("GET", "", "object-lock", "").Body; got != want {
				t.Errorf("the lock configuration is %s, want %s", got, want)
			}
		})
	}
}

func TestMigrationFromOtherSources(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	shared := startSite(t, 1)
	for name, test := range map[string]func(s site, name string){
		"independent": migrateIndependentStore, "oldest-first": migrateOldestFirst, "races": clientsWinRaces,
		"corrupt": corruptDataIsNotAccepted, "corrupt-part": corruptPartsAreNotAccepted, "outage": anOutageFailsNoVersion,
		"unusable": unusableListingStops, "denied": deniedTagsAreNotLost, "loop": aLoopDoesNotHang, "read-first": whatIsReadIsCopiedFirst,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(shared.in(t), name)
		})
	}
}

// This store has no versions, tags, part numbers or encoded listings.
func migrateIndependentStore(s site, name string) {
	store, old := s.independentStore(gofakes3.WithoutVersioning())
	for _, key := range []string{"a//b", "../x", "a b+c%2F", "dir/"} {
		old.ok("PUT", key, "", "<Tagging><TagSet><Tag><Key>not a tag</Key></Tag></TagSet></Tagging>"+key, "x-amz-meta-a", "b", "Content-Type", "text/x")
	}
	old.putParts("parts", twoParts, "Content-Type", "text/x")
	m := s.newMigration(name, store, "old")
	m.start()
	if status := m.await(admin.MigrationCopied); status.Copied.Versions != 5 || status.SizeOnly != 0 || len(status.NotCopied) > 0 {
		s.T.Errorf("%+v", status)
	}
	m.inject(sourceDown)
	describe := func(b bucketClient) (all string) {
		page, err := b.List(s.T.Context(), "", "")
		s.Must(err)
		for _, e := range page.Entries {
			r := b.ok("GET", e.Key, "", "")
			all += fmt.Sprintln(e.Key, e.ETag, e.Modified, md5.Sum([]byte(r.Body)), r.Header["X-Amz-Meta-A"], r.Header["Content-Type"], r.Header["X-Amz-Tagging-Count"])
		}
		return all
	}
	if got, want := describe(m.bucket()), describe(old); got != want {
		s.T.Errorf("got\n%swant\n%s", got, want)
	}
}

// This store lists versions oldest first, and ignores the version ID of a HEAD.
func migrateOldestFirst(s site, name string) {
	store, old := s.independentStore()
	old.ok("PUT", "", "versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	var ids []string
	for _, n := range []string{"0", "1", "2"} {
		ids = append(ids, old.ok("PUT", "k", "", "same", "x-amz-meta-n", n).Header.Get("x-amz-version-id"))
	}
	m := s.newMigration(name, store, "old")
	m.start()
	m.await(admin.MigrationCopied)
	for n := 2; n >= 0; n-- {
		h := m.bucket().ok("HEAD", "k", "", "").Header
		if h.Get("x-amz-version-id") != ids[n] || h.Get("x-amz-meta-n") != fmt.Sprint(n) {
			s.T.Fatalf("the current version is %v, want number %d", h, n)
		}
		m.bucket().ok("DELETE", "k", "versionId="+strings.ReplaceAll(ids[n], "+", "%2B"), "")
	}
}

func clientsWinRaces(s site, name string) {
	store, old := s.independentStore()
	for _, key := range []string{"deleted", "overwritten", "rewritten", "tagged"} {
		old.ok("PUT", key, "", "old")
	}
	m := s.newMigration(name, store, "old")
	release := m.hold(readsData)
	m.start()
	m.Eventually("four copies", func() bool { return m.held.Load() == 4 })
	b := m.bucket()
	b.ok("DELETE", "deleted", "", "")
	b.ok("PUT", "overwritten", "", "new")
	b.ok("PUT", "rewritten", "", "old", "x-amz-meta-by", "client") // the same ETag
	b.ok("PUT", "tagged", "tagging", "<Tagging><TagSet><Tag><Key>by</Key><Value>client</Value></Tag></TagSet></Tagging>")
	release()
	if status := m.await(admin.MigrationCopied); status.Replaced.Versions != 3 || status.Copied.Versions != 1 {
		s.T.Errorf("%+v", status)
	}
	b.wantStatus(404, "GET", "deleted")
	got := b.ok("GET", "overwritten", "", "").Body + b.ok("HEAD", "rewritten", "", "").Header.Get("x-amz-meta-by") + b.ok("HEAD", "tagged", "", "").Header.Get("x-amz-tagging-count")
	if got != "newclient1" {
		s.T.Errorf("got %q", got)
	}
	if check, err := m.operator().RecheckSource(s.T.Context(), name, ""); err != nil || len(check.Late) > 0 {
		s.T.Errorf("the clients' changes count as writes at the source: %+v, %v", check, err)
	}
}

func corruptDataIsNotAccepted(s site, name string) {
	store, old := s.independentStore()
	old.ok("PUT", "damaged", "", "good data")
	old.ok("PUT", "intact", "", "other data")
	m := s.newMigration(name, store, "old")
	m.inject(damaging(func(r *http.Request) bool { return r.URL.Path == "/old/damaged" }))
	m.start()
	status := m.await(admin.MigrationFailed)
	if len(status.Failures) != 1 || status.Failures[0].Key != "damaged" || !strings.Contains(status.Failures[0].Error, "corrupt") {
		s.T.Errorf("%+v", status)
	}
	m.wantFinding()
	if r, err := m.bucket().try("GET", "damaged", "", ""); err == nil {
		s.T.Errorf("a client got %q", r.Body)
	}
	if _, err := m.operator().FinishMigration(s.T.Context(), name); err == nil {
		s.T.Error("the migration finished with a failed version")
	}
	m.inject(nil)
	m.await(admin.MigrationCopied) // without an operator
	if got := m.bucket().ok("GET", "damaged", "", "").Body; got != "good data" {
		s.T.Errorf("got %q", got)
	}
}

func corruptPartsAreNotAccepted(s site, name string) {
	old := s.bucketAt(s.s3URL(1), name+"-old")
	old.ok("PUT", "", "", "")
	old.putParts("parts", twoParts)
	m := s.newMigration(name, s.asSource(), old.Bucket())
	m.inject(damaging(func(r *http.Request) bool { return r.URL.Query().Get("partNumber") == "2" }))
	m.start()
	if status := m.await(admin.MigrationFailed); len(status.Failures) != 1 || !strings.Contains(status.Failures[0].Error, "corrupt") {
		s.T.Errorf("%+v", status)
	}
	// Without part numbers, the ETag is kept but cannot be verified.
	m.inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Query().Has("partNumber") {
			w.WriteHeader(http.StatusNotImplemented)
		} else {
			next.ServeHTTP(w, r)
		}
	})
	m.start()
	status := m.await(admin.MigrationCopied)
	if got, want := m.bucket().ok("GET", "parts", "", ""), old.ok("GET", "parts", "", ""); status.SizeOnly != 1 || got.Body != want.Body || got.Header.Get("ETag") != want.Header.Get("ETag") {
		s.T.Errorf("%+v, %v", status, got.Header)
	}
}

func anOutageFailsNoVersion(s site, name string) {
	store, old := s.independentStore()
	for _, key := range []string{"changed", "kept", "vanished"} {
		old.ok("PUT", key, "", "old")
	}
	m := s.newMigration(name, store, "old")
	m.startPaused()
	m.inject(sourceDown)
	m.start()
	if status := m.await(admin.MigrationRetrying); status.Failed != 0 || !strings.Contains(status.Problem, "502") {
		s.T.Errorf("%+v", status)
	}
	m.wantFinding()
	old.ok("PUT", "changed", "", "new")
	old.ok("DELETE", "vanished", "", "")
	m.inject(nil)
	m.until("two failures", func(status admin.Migration) bool { return status.Failed == 2 && status.Copied.Versions == 1 })
	for _, method := range []string{"GET", "HEAD"} {
		m.bucket().wantStatus(503, method, "changed")
		m.bucket().wantStatus(503, method, "vanished")
	}
	if check, err := m.operator().RecheckSource(s.T.Context(), name, ""); err != nil || len(check.Late) != 1 || check.Listed.Versions != 2 {
		s.T.Errorf("%+v, %v", check, err)
	}
}

func unusableListingStops(s site, name string) {
	old := s.bucketAt(s.s3URL(1), name+"-old")
	old.ok("PUT", "", "", "")
	for _, key := range []string{"a", "b", "c", "d"} {
		old.ok("PUT", key, "", "data")
	}
	m := s.newMigration(name, s.asSource(), old.Bucket())
	m.inject(rewriting(func(r *http.Request) bool { return r.URL.Query().Has("list-type") }, strings.NewReplacer("<LastModified>2", "<LastModified>0").Replace))
	m.start()
	if status := m.await(admin.MigrationStopped); !strings.Contains(status.Problem, "has a modification time outside") {
		s.T.Errorf("%+v", status)
	}
	m.wantFinding()
	m.bucket().wantStatus(503, "GET", "d")
	_, err := m.operator().CancelMigration(s.T.Context(), name)
	s.Must(err)
	m.bucket().ok("DELETE", "", "", "")
}

func deniedTagsAreNotLost(s site, name string) {
	store, old := s.independentStore()
	old.ok("PUT", "k", "", "data")
	m := s.newMigration(name, store, "old")
	for _, denied := range []string{"versioning", "tagging"} {
		m.inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Query().Has(denied) {
				w.WriteHeader(http.StatusForbidden)
			} else {
				next.ServeHTTP(w, r)
			}
		})
		if _, err := m.operator().StartMigrationFor(s.T.Context(), admin.MigrationStart{Bucket: name, From: name}); err == nil || !strings.Contains(err.Error(), "?"+denied+": 403") {
			s.T.Errorf("%s is denied: %v", denied, err)
		}
	}
	m.bucket().wantStatus(404, "HEAD", "")
}

// The source's address begins to lead to the destination, as after a change in DNS.
func aLoopDoesNotHang(s site, name string) {
	store, old := s.independentStore()
	m := s.newMigration(name, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = strings.Replace(r.URL.Path, name, "old", 1)
		store.ServeHTTP(w, r)
	}), name)
	old.ok("PUT", "k", "", "data")
	m.startPaused()
	itself := s.asSource()
	m.inject(func(w http.ResponseWriter, r *http.Request, _ http.Handler) { itself.ServeHTTP(w, r) })
	m.bucket().wantStatus(503, "GET", "k")
	m.start()
	if status := m.await(admin.MigrationRetrying); !strings.Contains(status.Problem, "leads to this cluster") {
		s.T.Errorf("%+v", status)
	}
}

func whatIsReadIsCopiedFirst(s site, name string) {
	store, old := s.independentStore()
	for i := range 40 {
		old.ok("PUT", fmt.Sprintf("%02d", i), "", "data")
	}
	m := s.newMigration(name, store, "old")
	var reads atomic.Int64
	// Fifteen copies never end, and the sixteenth slot would stop at key 30.
	free := make(chan struct{})
	m.hold(func(r *http.Request) bool {
		switch key := r.URL.Path[len(r.URL.Path)-2:]; {
		case !readsData(r):
		case key == "39":
			reads.Add(1)
		case key == "00" || key >= "16" && key < "30":
			select {
			case <-free:
			case <-r.Context().Done():
			}
		default:
			return true
		}
		return false
	})
	m.start()
	m.Eventually("fifteen waiting copies", func() bool { return m.held.Load() == 15 })
	m.bucket().ok("GET", "39", "", "")
	close(free)
	m.Eventually("the copy of what was read", func() bool { return reads.Load() > 1 })
}
