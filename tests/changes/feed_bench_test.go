package changes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// BenchmarkPutWithADeadReceiver writes small objects alternately to a bucket without a consumer and
// to one whose webhook drops every connection. One operation is a batch for each bucket. A ratio of
// 1.05 means that the dead receiver makes PUT 5% slower.
func BenchmarkPutWithADeadReceiver(b *testing.B) {
	const writers, putsPerWriter, plain = 8, 25, "without"
	for _, nodes := range []int{1, 6} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			dead := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
			defer dead.Close()
			s := startSite(b, nodes, func(c *node.Config) { c.FeedInterval = 0 })
			watchBucket(s, dead.URL, "drop")
			s.ok("PUT", "/"+plain, "")
			body, round := strings.Repeat("x", 4<<10), 0
			batch := func(bucket string) float64 {
				began := time.Now()
				var wg sync.WaitGroup
				for writer := range writers {
					wg.Go(func() {
						for i := range putsPerWriter {
							r, err := s.S3(writer%nodes+1).Do(b.Context(), "PUT", fmt.Sprintf("/%s/%d-%d-%d", bucket, round, writer, i), body)
							if err != nil || r.Status != http.StatusOK {
								b.Errorf("status %d: %v", r.Status, err)
							}
						}
					})
				}
				wg.Wait()
				return time.Since(began).Seconds()
			}
			batch(plain)
			batch(watched)
			awaitConsumer(s, 1, "deliveries fail", func(c admin.FeedConsumer) bool { return c.State == admin.FeedFailing })

			var without, with float64
			var ratios []float64
			for b.Loop() {
				round++
				seconds := map[string]float64{}
				for i := range 2 { // each bucket goes first in every other round
					bucket := []string{plain, watched}[(round+i)%2]
					seconds[bucket] = batch(bucket)
				}
				without, with, ratios = without+seconds[plain], with+seconds[watched], append(ratios, seconds[watched]/seconds[plain])
			}
			slices.Sort(ratios)
			b.ReportMetric(with/without, "ratio")
			b.ReportMetric(ratios[len(ratios)/2], "median-ratio")
			b.ReportMetric(float64(round*writers*putsPerWriter)/without, "plain-puts/s")
		})
	}
}
