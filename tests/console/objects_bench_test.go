package console

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

var firstPageObjects = flag.Int("objects", 10_000, "objects in the larger bucket of BenchmarkFirstPage")

// objectsFill puts n empty objects through the API of node 1.
func objectsFill(s *site, bucket string, n int, key func(int) string) {
	s.T.Helper()
	const writers = 256
	client := s.Client(1)
	client.HTTP = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: writers}}
	defer client.HTTP.CloseIdleConnections()
	group, ctx := errgroup.WithContext(s.T.Context())
	for first := range writers {
		group.Go(func() (err error) {
			for i := first; i < n && err == nil; i += writers {
				err = client.PutObject(ctx, bucket, key(i), strings.NewReader(""), 0)
			}
			return err
		})
	}
	s.Must(group.Wait(), "fill", bucket)
}

// firstPageScript opens a bucket. It returns the milliseconds until its 200 rows are laid out, and those of the listing request.
const firstPageScript = `new Promise(done => {
	const start = performance.now();
	new MutationObserver((_, observer) => {
		if (document.querySelectorAll('.object-browser tbody tr').length < 200) return;
		observer.disconnect();
		document.body.getBoundingClientRect();
		done(performance.now() - start);
	}).observe(document.body, {childList: true, subtree: true});
	location.hash = '#/objects?bucket=bench';
}).then(page => page + ' ' + performance.getEntriesByType('resource').findLast(r => r.name.includes('list-type')).duration)`

// BenchmarkFirstPage compares the time that Chromium takes to open a bucket of 1,000 objects and one of -objects.
// Each bucket has its own node. Half of the objects are in 100 folders, so the first page has 100 folders and 100 objects.
// It alternates between the buckets, empties the node's caches each time, and reports medians.
func BenchmarkFirstPage(b *testing.B) {
	tab := startBrowser(b)
	type bucket struct {
		*site
		objects     int
		page, fetch []float64
	}
	small, large := &bucket{objects: 1000}, &bucket{objects: *firstPageObjects}
	for _, each := range []*bucket{small, large} {
		each.site = startSite(b, 1)
		each.s3("PUT", "/bench", "")
		objectsFill(each.site, "bench", each.objects, func(i int) string {
			if i%2 == 0 {
				return fmt.Sprintf("folder-%02d/%08d", i/2%100, i)
			}
			return fmt.Sprintf("object-%08d", i)
		})
		tab.signIn(each.console(1), rootKey)
	}
	for b.Loop() {
		for _, each := range []*bucket{small, large} {
			tab.open(each.console(1) + "#/buckets")
			tab.awaitText("1 bucket")
			each.Node(1).EmptyCaches()
			var page, fetch float64
			result := tab.eval(firstPageScript)
			if _, err := fmt.Sscan(result, &page, &fetch); err != nil {
				b.Fatal(result)
			}
			each.page, each.fetch = append(each.page, page), append(each.fetch, fetch)
		}
	}
	median := func(times []float64) float64 { return slices.Sorted(slices.Values(times))[len(times)/2] }
	for _, each := range []*bucket{small, large} {
		b.ReportMetric(median(each.page), "page-ms/"+strconv.Itoa(each.objects))
		b.ReportMetric(median(each.fetch), "request-ms/"+strconv.Itoa(each.objects))
	}
	b.ReportMetric(median(large.page)/median(small.page), "page-ratio")
	b.ReportMetric(median(large.fetch)/median(small.fetch), "request-ratio")
	b.ReportMetric(0, "ns/op")
}
