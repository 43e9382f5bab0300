package changes

import (
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// wantIdleAndEqual waits for idle, and then compares the current objects at once.
func (b bucketClient) wantIdleAndEqual(when string, d *destination) {
	b.site.T.Helper()
	b.awaitIdle()
	want, err := b.contents()
	b.site.Must(err)
	if got, err := d.contents(); err != nil || !maps.Equal(got, want) {
		b.site.T.Fatalf("%s, the destination has %q\nwant %q: %v", when, got, want, err)
	}
}

func TestAScanDestroysNothingInAnOrdinaryBucket(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	source, d := s.newSource("photos"), s.addPartstore("photos", startSite(t, 1))
	source.ok("PUT", "before the rule", "", "old")
	source.replicate(ruleTo("photos", deletesOn))
	source.ok("PUT", "replaced", "", "old")
	source.ok("PUT", "returned", "", "old")
	source.awaitIdle()
	inject(outage, d)
	source.ok("DELETE", "returned", "", "") // the snapshot has it as undelivered
	snapshot := s.snapshot()
	inject(nil, d)
	lost := []string{"added", "before the rule", "replaced", "returned"}
	for _, key := range lost {
		source.ok("PUT", key, "", "lost")
	}
	source.wantIdleAndEqual("before the rollback", d)

	s.rollBack(snapshot)
	source.awaitState(admin.FeedFailing, "feed prune")
	source.resume()
	source.wantReview(previewResume, d, true)
	want := []string{"delete added", "delete returned", "overwrite before the rule", "overwrite replaced"}
	s.Await("all four keys are reported", func() error {
		if got, err := source.review((*admin.Client).Prune, d, true); err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("%q, %w", got, err)
		}
		return nil
	})
	for _, key := range lost {
		d.wantBody(key, "lost")
	}
	source.prune(d, want...)
	source.wantIdleAndEqual("after pruning", d)
}

func TestChangesToOldVersionsDoNotReplaceANewerCopy(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startSite(t, 1), startSite(t, 1)
	plain, toPlain := s.newSource("plain"), s.addPartstore("plain", other)
	source, d := s.newSource("versioned"), s.addPartstore("versioned", other)
	source.ok("PUT", "", "versioning", versioningOn)
	plain.replicate(ruleTo("plain", deletesOn))
	source.replicate(ruleTo("versioned", markersOn, deletesOn))
	plain.ok("PUT", "tagged", "", "old")
	source.ok("PUT", "tagged", "", "old")
	source.ok("PUT", "current", "", "older")
	source.ok("PUT", "marker", "", "old")
	removed := map[string]string{
		"noncurrent": versionOf(source.ok("PUT", "noncurrent", "", "older")),
		"current":    versionOf(source.ok("PUT", "current", "", "old")),
		"marker":     versionOf(source.ok("DELETE", "marker", "", "")),
	}
	source.ok("PUT", "noncurrent", "", "old")
	snapshot := s.snapshot()
	keys := []string{"current", "marker", "noncurrent", "tagged"}
	for _, key := range keys {
		source.ok("PUT", key, "", "lost")
	}
	plain.ok("PUT", "tagged", "", "lost")
	plain.awaitIdle()
	source.awaitIdle()

	s.rollBack(snapshot)
	for key, version := range removed {
		source.ok("DELETE", key, version, "")
	}
	for _, b := range []bucketClient{plain, source} {
		b.ok("PUT", "tagged", "tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
		b.ok("PUT", "last", "", "")
		b.awaitStatus("last", "COMPLETED")
		b.awaitStatus("tagged", "FAILED")
	}
	toPlain.wantBody("tagged", "lost")
	for _, key := range keys {
		d.wantBody(key, "lost")
	}

	// New writes count, and so does their removal, one version after the other.
	var written []string
	for _, body := range []string{"1", "2"} {
		written = append(written, versionOf(source.ok("PUT", "tagged", "", body)))
	}
	for i, body := range []string{"2", "1", "old"} {
		s.Eventually("the copy is "+body, func() bool { return d.ok("GET", "tagged", "", "").Body == body })
		if i < len(written) {
			source.ok("DELETE", "tagged", written[len(written)-1-i], "")
		}
	}
}

func TestKeysThatLifecycleRulesExpireAreNoDifference(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	source, d := s.newSource("photos"), s.addIndependent("photos")
	source.ok("PUT", "", "lifecycle", "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter>"+
		"<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>")
	source.replicate(ruleTo("photos", deletesOn))
	source.ok("PUT", "logs/1", "", "x")
	source.ok("PUT", "other", "", "x")
	source.awaitIdle()
	source.ok("DELETE", "", "replication", "") // so that no entry explains the deletes
	source.ok("DELETE", "logs/1", "", "")
	source.ok("DELETE", "other", "", "")
	source.replicate(ruleTo("photos", deletesOn))
	source.prune(d, "delete other")
	if source.awaitIdle(); !d.has("logs/1") {
		t.Error("the copy of an expired object is gone")
	}
}

func TestAnOrdinaryBucketThatLosesCopiesGetsThemAgain(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startSite(t, 1), startSite(t, 1)
	source, d := s.newSource("photos"), s.addPartstore("photos", other)
	empty := other.snapshot()
	source.replicate(ruleTo("photos", deletesOn))
	source.ok("PUT", "first", "", "1")
	source.awaitIdle()
	earlier := other.snapshot()
	source.ok("PUT", "second", "", "1")
	source.awaitIdle()
	other.rollBack(earlier)
	source.ok("PUT", "third", "", "1")
	source.wantIdleAndEqual("after it was restored", d)

	earlier = other.snapshot()
	for _, key := range []string{"first", "lock", "temporary"} {
		source.ok("PUT", key, "", "2")
		source.awaitIdle()
	}
	source.ok("DELETE", "lock", "", "")
	source.ok("DELETE", "temporary", "", "")
	source.awaitIdle()
	other.rollBack(earlier)
	source.wantIdleAndEqual("after it was restored, with deletes as the last changes", d)

	source.ok("DELETE", "third", "", "")
	source.awaitIdle()
	other.rollBack(empty)
	source.wantIdleAndEqual("after it was emptied", d)

	third := startSite(t, 1)
	third.ok("PUT", "/photos", "")
	_, err := s.Admin(1).UpdateTarget(t.Context(), admin.TargetRequest{Name: d.name, URL: new(third.s3URL(1)), CA: new("")})
	s.Must(err)
	source.wantIdleAndEqual("after the target was pointed elsewhere", &destination{bucketClient: third.bucketAt(third.s3URL(1), "photos")})
}

var listedObject = regexp.MustCompile(`<Contents>.*?<Key>(.*?)</Key>.*?</Contents>`)

// peculiar imitates a store that lists in directory order, has no tags, and decompresses gzip objects.
func peculiar(uploads *atomic.Int64) fault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.URL.Query().Has("tagging") || r.Header.Get("X-Amz-Tagging") != "" {
			refusing(http.StatusNotImplemented, "NotImplemented", func(*http.Request) bool { return true })(w, r, store)
			return
		}
		if r.Method == http.MethodPut {
			uploads.Add(1)
		}
		seen := httptest.NewRecorder()
		r.Header.Set("Accept-Encoding", "identity")
		store.ServeHTTP(seen, r)
		maps.Copy(w.Header(), seen.Header())
		if w.Header().Get("Content-Encoding") == "gzip" {
			w.Header().Del("Content-Encoding")
			w.Header().Set("Content-Length", "5")
		}
		objects := listedObject.FindAllString(seen.Body.String(), -1)
		path := func(object string) []string {
			key, _ := url.QueryUnescape(listedObject.FindStringSubmatch(object)[1])
			return strings.Split(key, "/")
		}
		sorted := slices.SortedFunc(slices.Values(objects), func(a, b string) int { return slices.Compare(path(a), path(b)) })
		w.WriteHeader(seen.Code)
		io.WriteString(w, strings.Replace(seen.Body.String(), strings.Join(objects, ""), strings.Join(sorted, ""), 1))
	}
}

func TestReplicationToAPeculiarStore(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	source, d := s.newSource("source"), s.addPartstore("peculiar", s)
	var uploads atomic.Int64
	inject(peculiar(&uploads), d)
	var packed strings.Builder
	z := gzip.NewWriter(&packed)
	io.WriteString(z, "plain")
	z.Close()
	source.ok("PUT", "packed", "", packed.String(), "Content-Encoding", "gzip")
	for _, key := range []string{"lib.tar", "lib/x", "lib/y"} {
		source.ok("PUT", key, "", key, "X-Amz-Tagging", "a=b")
	}
	for i := range 1100 { // so that the deleted key is on the second page
		source.ok("PUT", fmt.Sprint("more/", i), "", "")
	}
	source.replicate(ruleTo("peculiar", deletesOn))
	source.awaitIdle()
	copied := uploads.Load()

	source.ok("DELETE", "", "replication", "")
	source.ok("DELETE", "more/999", "", "")
	source.ok("PUT", "photos/cat", "", "cat")
	source.replicate(ruleTo("peculiar", deletesOn))
	source.prune(d, "delete more/999")
	source.wantIdleAndEqual("after a second scan", d)
	if n := uploads.Load() - copied; n != 1 {
		t.Errorf("the second scan uploaded %d objects, want 1", n)
	}
}
