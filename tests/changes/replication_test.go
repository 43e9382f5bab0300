package changes

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

const (
	markersOn    = "<DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>"
	deletesOn    = "<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
	skipExisting = "<ExistingObjectReplication><Status>Disabled</Status></ExistingObjectReplication>"
	versioningOn = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
)

func ruleTo(target string, elements ...string) string {
	return "<Rule><Status>Enabled</Status>" + strings.Join(elements, "") + "<Destination><Bucket>arn:aws:s3:::" + target + "</Bucket></Destination></Rule>"
}

func replicationOf(rules ...string) string {
	return "<ReplicationConfiguration>" + strings.Join(rules, "") + "</ReplicationConfiguration>"
}

// newSource creates a bucket, and returns a client that uses the site's last node.
func (s site) newSource(name string, header ...string) bucketClient {
	b := s.bucketAt(s.s3URL(s.Nodes), name)
	b.ok("PUT", "", "", "", header...)
	return b
}

func (b bucketClient) replicate(rules ...string) {
	b.site.T.Helper()
	b.ok("PUT", "", "replication", replicationOf(rules...))
}

// settle waits until every earlier change has been handled. It needs a rule for the key "sentinel".
func (b bucketClient) settle() {
	b.site.T.Helper()
	b.ok("PUT", "sentinel", "", "")
	b.awaitStatus("sentinel", "COMPLETED")
}

func TestReplicationConvergesAfterFaults(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, nodes := range []int{1, 6} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			other := startSite(t, 1)
			s := startSite(t, nodes, func(c *node.Config) { c.FeedBucketLimit = 8 << 10 })
			source := s.newSource("source")
			all := []*destination{s.addPartstore("second", other), s.addIndependent("independent")}
			for _, key := range []string{"existing", "outage/deleted", "overflow/deleted", "overflow/described", "sp ace+plus%41&é?#"} {
				source.ok("PUT", key, "", key, "Content-Type", "text/plain", "X-Amz-Meta-Note", "first")
			}
			source.replicate(ruleTo("second", markersOn, deletesOn), ruleTo("independent", markersOn, deletesOn))
			source.awaitAgreement("after the first scan", all...)
			source.awaitStatus("existing", "COMPLETED")

			inject(outage, all...)
			source.ok("PUT", "outage/new", "", "new")
			source.ok("PUT", "existing", "", "replaced", "X-Amz-Meta-Note", "second")
			source.ok("DELETE", "outage/deleted", "", "")
			if status := source.ok("HEAD", "outage/new", "", "").Header.Get("X-Amz-Replication-Status"); status != "PENDING" && status != "FAILED" {
				t.Errorf("during an outage, the status is %q", status)
			}
			inject(nil, all...)
			source.awaitAgreement("after an outage", all...)

			overflow(source, all)
			source.awaitIdle()
			for _, d := range all {
				if d.has("overflow/deleted") { // the overflow came before the delete was read, and a scan does not delete
					source.prune(d, "delete overflow/deleted")
				}
			}
			source.awaitAgreement("after an overflow", all...)

			inject(refusing(http.StatusForbidden, "AccessDenied", func(r *http.Request) bool {
				return r.Method == "PUT" && strings.HasSuffix(r.URL.Path, "/rejected")
			}), all...)
			source.ok("PUT", "rejected", "", "rejected")
			source.awaitStatus("rejected", "FAILED")
			source.settle() // the other keys go on
			inject(nil, all...)
			source.awaitAgreement("after a rejected key", all...)
			source.awaitStatus("rejected", "COMPLETED")

			killLeaderDuringCopy(source, all)
			source.awaitAgreement("after a leader kill", all...)
		})
	}
}

// overflow makes changes that the feed drops before the destinations return.
func overflow(source bucketClient, all []*destination) {
	s := source.site
	source.awaitIdle()
	inject(outage, all...)
	defer inject(nil, all...)
	filler := strings.Repeat("long/", 150)
	source.ok("DELETE", "overflow/deleted", "", "")
	source.ok("PUT", "overflow/described", "", "overflow/described", "X-Amz-Meta-Note", "only the metadata differs")
	source.ok("PUT", "overflow/new", "", "new")
	n := 0
	s.Await("the feed overflows", func() error {
		for range 20 {
			n++
			source.ok("PUT", fmt.Sprint(filler, n%4), "", fmt.Sprint(n))
		}
		list, err := s.Admin(1).Events(s.T.Context(), 100)
		if err == nil && !slices.ContainsFunc(list.Events, func(e admin.Event) bool { return e.Kind == "feed-overflow" }) {
			return fmt.Errorf("no such event after %d writes", n)
		}
		return err
	})
}

// killLeaderDuringCopy kills the leader between two parts of an upload, and starts it again.
func killLeaderDuringCopy(source bucketClient, all []*destination) {
	s := source.site
	reached, killed := make(chan struct{}), make(chan struct{})
	signal := sync.OnceFunc(func() { close(reached) })
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.URL.Query().Get("partNumber") != "2" {
			store.ServeHTTP(w, r)
			return
		}
		io.Copy(io.Discard, r.Body)
		signal()
		select {
		case <-killed:
		case <-r.Context().Done():
		}
		panic(http.ErrAbortHandler)
	}, all...)
	source.putParts("kill/large", []int{5 << 20, 10})
	s.Eventually("the copy has reached its second part", func() bool {
		select {
		case <-reached:
			return true
		default:
			return false
		}
	})
	source.ok("PUT", "kill/small", "", "small")
	source.ok("DELETE", "existing", "", "")
	leader := s.leader()
	s.Must(s.Kill(leader))
	inject(nil, all...)
	close(killed)
	if s.Nodes > 1 { // another node continues
		s.Eventually("the copies are complete", func() bool { return all[0].has("kill/large") && all[1].has("kill/large") })
	}
	s.Must(s.Start(leader))
}

// The subtests share two sites, and each has its own buckets.
func TestReplicationToAnyStore(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	other := startSite(t, 1)
	first := startSite(t, 1)
	for name, test := range map[string]func(t *testing.T, s, other site, name string){
		"attributes": copiesKeepTheirAttributes,
		"encryption": encryptedObjectsNeedTLS,
		"retries":    retriesLeaveNothingBehind,
		"deletes":    deletesFollowTheRules,
		"filters":    filtersSelectObjects,
		"loops":      loopsFailVisibly,
		"no-tagging": storesWithoutTaggingGetNewUploads,
		"adoption":   equalObjectsAreNotCopied,
		"keys":       keysAreNotAltered,
		"recreated":  aDeletedBucketDrains,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, first.in(t), other.in(t), name)
		})
	}
}

// in returns the site for a subtest, which then gets its failures.
func (s site) in(t *testing.T) site { return site{s.In(t)} }

func copiesKeepTheirAttributes(t *testing.T, s, other site, name string) {
	locked := []string{"X-Amz-Bucket-Object-Lock-Enabled", "true"}
	source, d := s.newSource(name, locked...), s.addPartstore(name, other, locked...)
	until := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	header := []string{
		"Content-Type", "text/csv", "Cache-Control", "no-store", "Content-Encoding", "gzip", "Content-Language", "de", "Content-Disposition", "inline",
		"X-Amz-Website-Redirect-Location", "/moved",
		"X-Amz-Meta-Note", strings.Repeat("n", 2044), "X-Amz-Tagging", "a=b%20c&d=%2B", "X-Amz-Storage-Class", "STANDARD_IA", "X-Amz-Server-Side-Encryption", "AES256",
		"X-Amz-Object-Lock-Mode", "GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date", until.Format(time.RFC3339), "X-Amz-Object-Lock-Legal-Hold", "ON",
	}
	source.replicate(ruleTo(name))
	source.ok("PUT", "../a//b", "", "small", header...)
	source.ok("PUT", "empty/", "", "")
	source.putParts("parts", []int{5<<20 + 1, 7}, append(header, "X-Amz-Checksum-Algorithm", "SHA256")...)
	source.putParts("one part", []int{7}, "X-Amz-Checksum-Algorithm", "CRC64NVME")
	same := func(key string) {
		t.Helper()
		source.awaitStatus(key, "COMPLETED")
		want, got := source.ok("GET", key, "", "", "X-Amz-Checksum-Mode", "ENABLED"), d.ok("GET", key, "", "", "X-Amz-Checksum-Mode", "ENABLED")
		for name := range want.Header {
			switch name {
			case "Date", "Last-Modified", "X-Amz-Request-Id", "X-Amz-Id-2", "X-Amz-Version-Id", "X-Amz-Replication-Status":
			default:
				if got.Header.Get(name) != want.Header.Get(name) {
					t.Errorf("%s of %q is %q, want %q", name, key, got.Header.Get(name), want.Header.Get(name))
				}
			}
		}
		if got.Body != want.Body || d.ok("GET", key, "tagging", "").Body != source.ok("GET", key, "tagging", "").Body {
			t.Errorf("the bytes or tags of %q differ", key)
		}
		if status, n := got.Header.Get("X-Amz-Replication-Status"), d.versions(key); status != "REPLICA" || n != 1 {
			t.Errorf("the copy of %q has the status %q and %d versions", key, status, n)
		}
	}
	for _, key := range []string{"../a//b", "empty/", "parts", "one part"} {
		same(key)
	}

	source.ok("PUT", "parts", "tagging", "<Tagging><TagSet><Tag><Key>new</Key><Value>tag</Value></Tag></TagSet></Tagging>")
	source.ok("PUT", "parts", "retention", "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>"+until.Add(time.Hour).Format(time.RFC3339)+"</RetainUntilDate></Retention>")
	source.ok("PUT", "parts", "legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
	source.ok("DELETE", "../a//b", "tagging", "")
	same("parts")
	same("../a//b")
}

func encryptedObjectsNeedTLS(t *testing.T, s, _ site, name string) {
	source, d := s.newSource(name), s.addIndependent(name)
	customer := []string{
		"X-Amz-Server-Side-Encryption-Customer-Algorithm", "AES256",
		"X-Amz-Server-Side-Encryption-Customer-Key", "eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHg=",
		"X-Amz-Server-Side-Encryption-Customer-Key-Md5", "3I/h1kl+vSP1l12NKhxegQ==",
	}
	source.replicate(ruleTo(name))
	source.ok("PUT", "sse-s3", "", "secret", "X-Amz-Server-Side-Encryption", "AES256")
	source.ok("PUT", "sse-c", "", "secret", customer...)
	source.awaitStatus("sse-s3", "FAILED")
	source.settle()
	if status := source.ok("HEAD", "sse-c", "", "", customer...).Header.Get("X-Amz-Replication-Status"); status != "FAILED" || d.has("sse-s3") || d.has("sse-c") {
		t.Errorf("the SSE-C object has the status %q, or an encrypted object was sent", status)
	}
}

func retriesLeaveNothingBehind(t *testing.T, s, other site, name string) {
	source, d := s.newSource(name), s.addPartstore(name, other)
	d.ok("PUT", "", "versioning", versioningOn)
	source.replicate(ruleTo(name, markersOn))
	source.settle()

	var lost atomic.Int32
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) { // every change succeeds, and seems to fail
		if r.Method == "HEAD" || r.Method == "GET" {
			store.ServeHTTP(w, r)
			return
		}
		store.ServeHTTP(httptest.NewRecorder(), r)
		lost.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}, d)
	source.ok("PUT", "key", "", "bytes")
	source.awaitStatus("key", "COMPLETED")
	source.ok("DELETE", "key", "", "")
	s.Eventually("the copy is deleted", func() bool { return !d.has("key") })
	source.awaitIdle()
	if n := d.versions("key"); n != 2 || lost.Load() < 1 {
		t.Errorf("after %d lost responses, the destination has %d versions and markers, want 2", lost.Load(), n)
	}

	// The first abort fails too.
	var aborts atomic.Int32
	inject(refusing(http.StatusBadRequest, "EntityTooLarge", func(r *http.Request) bool {
		return r.URL.Query().Has("partNumber") || r.Method == "DELETE" && aborts.Add(1) == 1
	}), d)
	source.putParts("parts", []int{7})
	s.Eventually("an abort has failed", func() bool { return aborts.Load() > 0 })
	inject(nil, d)
	source.awaitStatus("parts", "COMPLETED")
	if uploads := d.ok("GET", "", "uploads", "").Body; strings.Contains(uploads, "<Upload>") {
		t.Errorf("uploads are left: %s", uploads)
	}

	inject(refusing(http.StatusNotImplemented, "NotImplemented", func(r *http.Request) bool { return r.Header.Get("X-Amz-Checksum-Crc64nvme") != "" }), d)
	source.ok("PUT", "checksum", "", "bytes")
	source.awaitStatus("checksum", "COMPLETED")
	inject(refusing(http.StatusBadRequest, "InvalidStorageClass", func(r *http.Request) bool { return r.Header.Get("X-Amz-Storage-Class") != "" }), d)
	source.ok("PUT", "class", "", "bytes", "X-Amz-Storage-Class", "STANDARD_IA")
	source.awaitStatus("class", "COMPLETED")
}

func deletesFollowTheRules(t *testing.T, s, other site, name string) {
	source, d := s.newSource(name), s.addPartstore(name, other)
	source.ok("PUT", "", "versioning", versioningOn)
	under := func(prefix string) string {
		return "<Priority>1</Priority><Filter><Prefix>" + prefix + "</Prefix></Filter>"
	}
	rules := []string{ruleTo(name), ruleTo(name, under("markers/"), markersOn), ruleTo(name, under("deletes/"), deletesOn)}
	source.replicate(rules...)
	ids := map[string]string{}
	for _, key := range []string{"none/hidden", "none/removed", "markers/hidden", "markers/removed", "deletes/hidden", "deletes/removed", "deletes/replaced"} {
		ids[key] = source.ok("PUT", key, "", key).Header.Get("X-Amz-Version-Id")
	}
	source.awaitAgreement("at first", d)
	d.ok("PUT", "deletes/foreign", "", "written by a client")
	d.ok("PUT", "deletes/replaced", "", "written by a client")
	d.ok("PUT", "deletes/copied", "", "", "X-Amz-Copy-Source", name+"/deletes/removed")

	inject(outage, d)
	source.ok("PUT", "none/brief", "", "hidden before it was copied")
	source.ok("DELETE", "none/brief", "", "")
	for key, id := range ids {
		if strings.HasSuffix(key, "hidden") {
			source.ok("DELETE", key, "", "")
		} else {
			source.ok("DELETE", key, "versionId="+id, "")
		}
	}
	inject(nil, d)
	source.replicate(append(rules, ruleTo(name, under("starts a scan")))...)
	source.awaitIdle()
	for key, want := range map[string]bool{
		"none/hidden": true, "none/removed": true, "none/brief": true, "markers/hidden": false, "markers/removed": true,
		"deletes/hidden": true, "deletes/removed": false, "deletes/replaced": true, "deletes/foreign": true, "deletes/copied": true,
	} {
		if d.has(key) != want {
			t.Errorf("the destination has %s: %t", key, !want)
		}
	}
}

// awaitIdle waits until the bucket's consumers have nothing left to do.
func (b bucketClient) awaitIdle() {
	b.site.T.Helper()
	b.site.Await("replication is idle", func() error {
		status, err := b.site.Admin(b.site.Nodes).FeedStatus(b.site.T.Context())
		if err != nil {
			return err
		}
		for _, c := range status.Consumers {
			if c.Bucket == b.Bucket() && c.State != admin.FeedIdle {
				return fmt.Errorf("%+v", c)
			}
		}
		return nil
	})
}

func filtersSelectObjects(t *testing.T, s, other site, name string) {
	source, d := s.newSource(name), s.addPartstore(name, other)
	source.ok("PUT", "new/before", "", "")
	source.ok("PUT", "tagged/before", "", "", "X-Amz-Tagging", "copy=yes")
	rules := []string{
		ruleTo(name, "<Filter><Prefix>new/</Prefix></Filter>", skipExisting),
		ruleTo(name, "<Filter><And><Prefix>tagged/</Prefix><Tag><Key>copy</Key><Value>yes</Value></Tag></And></Filter>"),
	}
	inject(outage, d)
	source.replicate(rules...)
	for _, key := range []string{"new/after", "other", "tagged/not", "tagged/later"} {
		source.ok("PUT", key, "", "", "X-Amz-Tagging", "copy=no")
	}
	source.ok("PUT", "tagged/later", "tagging", "<Tagging><TagSet><Tag><Key>copy</Key><Value>yes</Value></Tag></TagSet></Tagging>")
	source.replicate(rules...) // new/after must not become an existing object
	inject(nil, d)
	source.awaitIdle()
	for key, want := range map[string]string{"new/before": "", "new/after": "COMPLETED", "other": "", "tagged/before": "COMPLETED", "tagged/not": "", "tagged/later": "COMPLETED"} {
		if got := source.ok("HEAD", key, "", "").Header.Get("X-Amz-Replication-Status"); got != want || d.has(key) != (want != "") {
			t.Errorf("%s has the status %q, want %q; it was copied: %t", key, got, want, d.has(key))
		}
	}
}

func loopsFailVisibly(_ *testing.T, s, other site, name string) {
	source, d := s.newSource(name), s.addPartstore(name, other)
	other.addDestination(name, s.s3URL(1), name, false)
	d.replicate(ruleTo(name))
	source.replicate(ruleTo(name))
	source.ok("PUT", "key", "", "bytes")
	s.Await("the status names the loop", func() error {
		status, err := s.Admin(1).FeedStatus(s.T.Context())
		if err == nil && !strings.Contains(fmt.Sprintf("%+v", status), "could form a loop") {
			return fmt.Errorf("%+v", status)
		}
		return err
	})
	d.ok("DELETE", "", "replication", "")
	source.awaitAgreement("without the loop", d)
}

// A store that does not know ?tagging takes such a request for one about the object.
func storesWithoutTaggingGetNewUploads(t *testing.T, s, _ site, name string) {
	source, d := s.newSource(name), s.addIndependent(name)
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		query := r.URL.Query()
		query.Del("tagging")
		r.URL.RawQuery = query.Encode()
		store.ServeHTTP(w, r)
	}, d)
	source.replicate(ruleTo(name))
	source.ok("PUT", "key", "", "bytes", "X-Amz-Tagging", "a=1")
	source.awaitStatus("key", "COMPLETED")
	source.ok("PUT", "key", "tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>2</Value></Tag></TagSet></Tagging>")
	source.awaitStatus("key", "COMPLETED")
	inject(nil, d)
	body, tags := d.ok("GET", "key", "", "").Body, strings.Join(strings.Fields(d.ok("GET", "key", "tagging", "").Body), "")
	if body != "bytes" || !strings.Contains(tags, "<TagSet><Tag><Key>a</Key><Value>2</Value></Tag></TagSet>") {
		t.Errorf("the copy is %q with the tags %s", body, tags)
	}
}

func equalObjectsAreNotCopied(t *testing.T, s, other site, name string) {
	source, d := s.newSource(name), s.addPartstore(name, other)
	d.ok("PUT", "", "versioning", versioningOn)
	for _, key := range []string{"equal", "different"} {
		source.ok("PUT", key, "", "bytes", "X-Amz-Meta-Note", "equal")
		d.ok("PUT", key, "", "bytes", "X-Amz-Meta-Note", key)
	}
	source.replicate(ruleTo(name))
	source.awaitIdle()
	source.ok("DELETE", "", "replication", "")
	source.replicate(ruleTo(name)) // finds its own copy
	source.awaitIdle()
	source.awaitAgreement("after two scans", d)
	if equal, different := d.versions("equal"), d.versions("different"); equal != 1 || different != 2 {
		t.Errorf("the destination has %d and %d versions, want 1 and 2", equal, different)
	}
}

func keysAreNotAltered(t *testing.T, s, _ site, name string) {
	source, d := s.newSource(name), s.addIndependent(name)
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) { // as MinIO does
		r.URL.Path, r.URL.RawPath = strings.Replace(r.URL.Path, name+"//", name+"/", 1), ""
		refusing(http.StatusBadRequest, "XMinioInvalidObjectName", func(r *http.Request) bool { return strings.Contains(r.URL.Path, "invalid") })(w, r, store)
	}, d)
	source.replicate(ruleTo(name, deletesOn))
	source.ok("PUT", "key", "", "its own bytes")
	source.awaitIdle()
	for _, key := range []string{"/key", "invalid"} {
		source.ok("PUT", key, "", "other bytes")
		source.awaitStatus(key, "FAILED")
		source.ok("DELETE", key, "", "")
	}
	source.awaitIdle()
	if got := d.ok("GET", "key", "", "").Body; got != "its own bytes" {
		t.Errorf("the copy is %q", got)
	}
}

func aDeletedBucketDrains(t *testing.T, s, other site, name string) {
	source, d := s.newSource(name), s.addPartstore(name, other)
	source.replicate(ruleTo(name, deletesOn))
	source.ok("PUT", "key", "", "old")
	source.awaitIdle()
	inject(outage, d)
	source.ok("DELETE", "key", "", "")
	source.ok("DELETE", "", "", "")
	s.newSource(name).ok("PUT", "key", "", "of a bucket that does not replicate")
	inject(nil, d)
	source.awaitIdle()
	if d.has("key") {
		t.Errorf("the destination has %q", d.ok("GET", "key", "", "").Body)
	}
}

func TestTheDailyScanRepairsTheDestination(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1, func(c *node.Config) { c.ReplicationScanInterval = 100 * time.Millisecond })
	source, d := s.newSource("source"), s.addIndependent("independent")
	source.replicate(ruleTo("independent"))
	source.ok("PUT", "deleted", "", "bytes")
	source.ok("PUT", "replaced", "", "bytes")
	source.awaitIdle()
	d.ok("DELETE", "deleted", "", "")
	d.ok("PUT", "replaced", "", "newer", "X-Amz-Meta-Partstore-Source", "another")
	s.Eventually("the deleted copy is back", func() bool { return d.has("deleted") })
	source.prune(d, "overwrite replaced")
	source.awaitAgreement("after a scan", d)
}
