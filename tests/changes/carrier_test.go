package changes

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestOtherNodesCarry(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startLinkedSite(t, 3), startSite(t, 1)
	for _, c := range []struct {
		name string
		run  func(s linkedSite, other site, name string)
	}{
		{"exact", carriedCopiesAreExact},
		{"late", latePartsChangeNothing},
		{"limit", carriersFollowAChangedLimit},
		{"promoted", promotionFreesUnfinishedCopies},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(linkedSite{s.in(t), s.hosts}, other.in(t), c.name) })
	}
}

func addsPart(r *http.Request) bool {
	return r.URL.Query().Has("partNumber") || r.URL.Query().Get("partstore-replica") == "part"
}

// Each kind of object comes twice in a row, so the leader cannot take all of a kind.
func carriedCopiesAreExact(s linkedSite, other site, name string) {
	s.createKMSKeys(name)
	other.createKMSKeys(name)
	old := other.newSource(name)
	old.ok("PUT", "", "versioning", versioningOn)
	body := largeBody(name)
	sum := sha256.Sum256([]byte(body))
	for i := range 2 {
		old.ok("PUT", fmt.Sprint("kms", i), "", body, withKey(name, "X-Amz-Checksum-Sha256", checksum.Encode(sum[:]))...)
	}
	old.putParts("parts", []int{5 << 20, 5 << 20}, "X-Amz-Server-Side-Encryption", "AES256")
	carried := s.carried()
	wantCarried := func(what string, atLeast int64) {
		before := carried
		if carried = s.carried(); carried-before < atLeast {
			s.T.Errorf("other nodes carried %d bytes of %s", carried-before, what)
		}
	}
	m := s.newMigration(name, other.asSource(), name)
	m.start()
	if got, want := m.await(admin.MigrationCopied).Copied.Bytes, int64(2*len(body)+10<<20); got != want {
		s.T.Errorf("the status counts %d bytes, want %d", got, want)
	}
	_, err := m.operator().EndMigration(s.T.Context(), name, admin.EndOptions{})
	s.Must(err)
	source := m.bucket()
	source.wantHistory("after the migration", old.history())
	wantCarried("the migration", 2*carriedSize)

	replica, ordinary := s.addReplica(name+"-replica", other), s.addPartstore(name+"-ordinary", other)
	source.replicate(ruleTo(replica.name))
	source.awaitState(admin.FeedIdle, "")
	source.awaitSameHistory("in the replica", replica)
	wantCarried("the replica", 2*carriedSize)

	// This is how a store refuses an upload after a late duplicate has changed the ETag of a part.
	var completions atomic.Int64
	inject(refusing(400, "InvalidPart", func(r *http.Request) bool {
		return r.Method == "POST" && r.URL.Query().Has("uploadId") && completions.Add(1) == 1
	}), ordinary)
	source.replicate(ruleTo(ordinary.name))
	ordinary.awaitHeader("parts", "Etag", old.ok("HEAD", "parts", "", "").Header.Get("Etag"))
	source.awaitAgreement("in an ordinary bucket", ordinary)
	if n := s.carried() - carried; n != 5<<20 && n != 10<<20 {
		s.T.Errorf("other nodes carried %d bytes to an ordinary bucket, want only parts of the first upload", n)
	}
	if n := s.counter("partstore_carrier_failures_total"); n > 0 {
		s.T.Errorf("%d transfers have failed", n)
	}
}

// Every part arrives twice before its upload ends, and once more after its object was overwritten or deleted.
func latePartsChangeNothing(s linkedSite, other site, name string) {
	source := s.newSource(name)
	replica, ordinary := s.addReplica(name+"-replica", other), s.addPartstore(name+"-ordinary", other)
	var mu sync.Mutex
	var late []func(http.ResponseWriter)
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if !addsPart(r) {
			store.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		send := func(w http.ResponseWriter) {
			again := r.Clone(context.Background())
			again.Header.Del("Expect")
			again.Body = io.NopCloser(bytes.NewReader(body))
			store.ServeHTTP(w, again)
		}
		mu.Lock()
		defer mu.Unlock()
		late = append(late, send)
		send(httptest.NewRecorder())
		send(w)
	}, replica, ordinary)
	source.replicate(ruleTo(replica.name, markersOn, deletesOn), ruleTo(ordinary.name, markersOn, deletesOn))
	source.ok("PUT", "overwritten", "", largeBody(name))
	source.putParts("deleted", twoParts)
	source.awaitAgreement("at first", replica, ordinary)
	source.ok("PUT", "overwritten", "", "new")
	source.ok("DELETE", "deleted", "", "")
	source.awaitAgreement("after the changes", replica, ordinary)
	inject(outage, replica, ordinary) // so that nothing is repaired
	mu.Lock()
	defer mu.Unlock()
	if len(late) < 5 {
		s.T.Fatalf("only %d parts were sent", len(late))
	}
	for _, send := range late {
		send(httptest.NewRecorder())
	}
	source.awaitAgreement("after the late parts", replica, ordinary)
}

// At the first limit, the copies would take 20 minutes.
func carriersFollowAChangedLimit(s linkedSite, other site, name string) {
	source, replica := s.newSource(name), s.addReplica(name, other)
	limit := func(bandwidth int64) {
		_, err := s.Admin(1).UpdateTarget(s.T.Context(), admin.TargetRequest{Name: name, Bandwidth: &bandwidth})
		s.Must(err)
	}
	limit(10 << 10)
	var parts atomic.Int64
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if addsPart(r) {
			parts.Add(1)
		}
		store.ServeHTTP(w, r)
	}, replica)
	source.replicate(ruleTo(name))
	before := s.carried()
	for i := range 3 {
		source.ok("PUT", fmt.Sprint(i), "", largeBody(name))
	}
	s.Eventually("all nodes send", func() bool { return parts.Load() >= 3 })
	if s.carried() > before {
		s.T.Error("a carrier has ignored the limit")
	}
	limit(100 << 20)
	source.awaitAgreement("with a higher limit", replica)
	if got, want := s.carried()-before, int64(2*len(largeBody(name))); got != want {
		s.T.Errorf("other nodes carried %d bytes, want %d", got, want)
	}
}

// The source is lost after a part has arrived, so it can neither complete nor abort its upload.
func promotionFreesUnfinishedCopies(s linkedSite, other site, name string) {
	source, replica := s.newSource(name), s.addReplica(name, other)
	var lost atomic.Bool
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if lost.Load() {
			outage(w, r, store)
			return
		}
		if addsPart(r) {
			lost.Store(true)
		}
		store.ServeHTTP(w, r)
	}, replica)
	uploadBytes := func() int64 {
		list, err := other.Admin(1).Buckets(s.T.Context())
		s.Must(err)
		i := slices.IndexFunc(list.Buckets, func(b admin.Bucket) bool { return b.Name == name })
		return list.Buckets[i].UploadBytes
	}
	source.replicate(ruleTo(name))
	source.ok("PUT", "large", "", largeBody(name))
	s.Eventually("the part has arrived", func() bool { return uploadBytes() > 0 })
	s.Must(other.Admin(1).PromoteReplica(s.T.Context(), name))
	if n := uploadBytes(); n != 0 {
		s.T.Errorf("unfinished copies still take %d bytes of the promoted bucket", n)
	}
}
