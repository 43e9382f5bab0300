package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

// countingMinIO makes the bucket "old" of a node look like one in a MinIO server, whose usage report the test sets.
type countingMinIO struct {
	realNode
	usage atomic.Pointer[http.HandlerFunc]
}

func newCountingMinIO(t *testing.T) *countingMinIO {
	quick := func(c *node.Config) { c.FeedInterval = 2 * time.Millisecond }
	m := &countingMinIO{realNode: realNode{t, testcluster.Start(t, 1, layout.Scheme{}, quick)}}
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /minio/admin/v3/datausageinfo", func(w http.ResponseWriter, r *http.Request) { (*m.usage.Load())(w, r) })
	mux.Handle("/", &httputil.ReverseProxy{
		Transport:      transport,
		Rewrite:        func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", m.cluster.Addrs(1).S3 },
		ModifyResponse: func(r *http.Response) error { r.Header.Set("Server", "MinIO"); return nil },
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	m.must("bucket create old --versioning")
	m.must("target add old --type s3 --access-key-id test-key --bucket old --url "+server.URL, "--secret-file", m.file(rootKey.Secret))
	return m
}

func (m *countingMinIO) answers(h http.HandlerFunc) { m.usage.Store(&h) }

// counts reports each number once, and then stays at the last. MinIO's clock is an hour ahead, and the scan has the given age.
func (m *countingMinIO) counts(age time.Duration, numbers ...int) {
	var asked atomic.Int64
	m.answers(func(w http.ResponseWriter, _ *http.Request) {
		now, n := time.Now().Add(time.Hour), numbers[min(int(asked.Add(1)), len(numbers))-1]
		w.Header().Set("Date", now.UTC().Format(http.TimeFormat))
		scanned := now.Truncate(time.Second).Add(time.Second - age).Format(time.RFC3339Nano)
		fmt.Fprintf(w, `{"lastUpdate":%q,"objectsCount":99,"bucketsUsageInfo":{"old":{"objectsCount":%d}}}`, scanned, n)
	})
}

func TestMigrationsCompareMinIOsCount(t *testing.T) {
	m := newCountingMinIO(t)
	for _, key := range []string{"reports", "reports", "deleted"} { // two keys with four versions
		m.wantS3(200, rootKey, "PUT /old/"+key, "data")
	}
	m.wantS3(204, rootKey, "DELETE /old/deleted", "")
	for _, bucket := range []string{"new", "denied", "behind"} {
		m.must("migrate start --from old --wait 1m --bucket " + bucket)
	}

	m.counts(0, 22)
	m.want(1, "MinIO lists 2 objects, and its scanner counted 22", "migrate finish --bucket new")
	m.want(1, "MinIO hides a/b", "migrate finish --bucket new --skip-count")
	m.want(3, "not_compared (unlisted objects): MinIO lists 2 objects", "bucket verify new --target old --bytes")

	m.counts(10*time.Minute, 2) // from before the start
	m.want(1, "not up to date", "migrate finish --bucket new")
	m.answers(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"lastUpdate":"0001-01-01T00:00:00Z"}`) })
	m.want(1, "has not counted them yet", "migrate finish --bucket new")
	m.counts(0, 1)
	m.want(1, "not up to date", "migrate finish --bucket behind")
	m.want(0, "finished", "migrate finish --bucket behind --skip-count")

	m.answers(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"Code":"AccessDenied"}`, http.StatusForbidden)
	})
	m.want(1, "admin:DataUsageInfo", "migrate finish --bucket denied")
	m.want(0, "finished", "migrate finish --bucket denied --skip-count")
	m.must("bucket verify denied --target old")

	m.counts(0, 3, 3, 3, 1, 2) // the scanner catches up
	m.want(0, "finished", "migrate finish --bucket new")
	m.must("bucket verify new --target old --bytes")
}
