package node_test

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
)

var (
	garbageObjects = flag.Int("garbage", 2000, "objects that BenchmarkGarbage deletes, or BenchmarkGarbageScrape queues")
	deleteRate     = flag.Int("delete-rate", 2000, "deletes a second in BenchmarkGarbage/paced")
)

// forEach calls do for each i from 0 to n-1, with up to atOnce calls running concurrently.
func forEach(c *testcluster.Cluster, n, atOnce int, do func(i int) error) {
	var workers errgroup.Group
	for first := range atOnce {
		workers.Go(func() (err error) {
			for i := first; i < n && err == nil; i += atOnce {
				err = do(i)
			}
			return err
		})
	}
	c.Must(workers.Wait())
}

func putKiB(c *testcluster.Cluster, through int, key string) error {
	return c.Client(through).PutObject(c.T.Context(), "bucket", key, strings.NewReader(strings.Repeat("x", 1024)), 1024)
}

// BenchmarkGarbage deletes objects of 1 KiB, at a fixed rate or by a lifecycle rule, and waits until garbage
// collection has freed their chunks. GCGrace and GCInterval are both one second, so if the collector keeps up, its
// queue holds at most the deletes of two to three seconds. One client reads an object meanwhile, to measure the
// effect on latency.
func BenchmarkGarbage(b *testing.B) {
	for _, nodes := range []int{1, 6} {
		b.Run(fmt.Sprintf("nodes=%d/paced", nodes), func(b *testing.B) { measureGarbage(b, nodes, deleteAtRate) })
		b.Run(fmt.Sprintf("nodes=%d/expired", nodes), func(b *testing.B) { measureGarbage(b, nodes, expireAll) })
	}
}

func deleteAtRate(c *testcluster.Cluster) {
	const batch = 200
	began := time.Now()
	for first := 0; first < *garbageObjects; first += batch {
		time.Sleep(time.Duration(first)*time.Second/time.Duration(*deleteRate) - time.Since(began))
		var deletes []metadata.VersionDelete
		for i := first; i < min(first+batch, *garbageObjects); i++ {
			deletes = append(deletes, metadata.VersionDelete{Key: fmt.Sprint("gone/", i)})
		}
		_, err := c.Node(1).RegistryForClients().DeleteVersions(c.T.Context(), "bucket", deletes, false)
		c.Must(err)
	}
}

func expireAll(c *testcluster.Cluster) {
	const rule = `{"rule":[{"status":"enabled","filter":{"prefix":"gone/"},"expiration":{"days":1}}]}`
	c.Must(c.Node(1).RegistryForClients().ChangeSetting(c.T.Context(), "bucket", metadata.SettingLifecycle, []byte(rule)))
	status, err := c.Node(1).PassLifecycleAt(c.T.Context(), time.Now().Add(72*time.Hour))
	if err != nil || status.Expired != int64(*garbageObjects) {
		c.T.Fatalf("%+v, %v", status, err)
	}
}

func measureGarbage(b *testing.B, nodes int, deleteAll func(*testcluster.Cluster)) {
	c := testcluster.Start(b, nodes, layout.Scheme{}, func(cfg *node.Config) { cfg.GCGrace, cfg.GCInterval = time.Second, time.Second })
	c.Must(c.Client(1).CreateBucket(b.Context(), "bucket"))
	c.Must(putKiB(c, 1, "kept"))
	for b.Loop() {
		forEach(c, *garbageObjects, 64, func(i int) error { return putKiB(c, 1+i%nodes, fmt.Sprint("gone/", i)) })
		began := time.Now()
		finish := watchGarbage(c)
		deleteAll(c)
		deleted := time.Since(began)
		c.Await("the queue is empty", func() error {
			c.Must(c.Node(1).RegistryForClients().ChangeSetting(b.Context(), "bucket", metadata.SettingLifecycle, nil)) // garbage ages by the registry's time, which advances only with a command
			n, err := c.Node(1).QueuedGarbage()
			if err == nil && n > 0 {
				err = fmt.Errorf("%d entries are queued", n)
			}
			return err
		})
		b.ReportMetric(float64(*garbageObjects)/deleted.Seconds(), "deletes/s")
		b.ReportMetric(float64(*garbageObjects)/time.Since(began).Seconds(), "freed/s")
		longest, reads := finish()
		b.ReportMetric(float64(longest), "max-queued")
		b.ReportMetric(reads[len(reads)*99/100].Seconds()*1000, "GET-p99-ms")
	}
	b.ReportMetric(0, "ns/op")
}

// watchGarbage repeatedly reads an object and the length of the garbage queue, until finish is called. finish
// returns the greatest length, and the latencies of the reads in ascending order.
func watchGarbage(c *testcluster.Cluster) (finish func() (longest int64, reads []time.Duration)) {
	var longest int64
	var reads []time.Duration
	var running sync.WaitGroup
	done := make(chan struct{})
	running.Go(func() {
		for {
			began := time.Now()
			body, err := c.Client(1).GetObject(c.T.Context(), "bucket", "kept", "")
			if err == nil {
				_, err = io.Copy(io.Discard, body)
				body.Close()
			}
			reads = append(reads, time.Since(began))
			n, failed := c.Node(1).QueuedGarbage()
			if longest = max(longest, n); err != nil || failed != nil {
				c.T.Error(err, failed)
				return
			}
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	})
	return func() (int64, []time.Duration) {
		close(done)
		running.Wait()
		slices.Sort(reads)
		return longest, reads
	}
}

// BenchmarkGarbageScrape times two requests while the garbage queue is long: an uncached request for /metrics, and
// the request behind "partctl gc status", which counts the queue exactly. The queued parts have records but no
// chunks.
func BenchmarkGarbageScrape(b *testing.B) {
	c := testcluster.Start(b, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.GCGrace = time.Hour })
	registry := c.Node(1).RegistryForClients()
	c.Must(c.Client(1).CreateBucket(b.Context(), "bucket"))
	c.Must(putKiB(c, 1, "key"))
	_, parts, err := registry.ObjectParts(b.Context(), "bucket", "key")
	c.Must(err)
	forEach(c, *garbageObjects, 256, func(int) (err error) {
		p := parts[0]
		if p.Layout.Attempt, err = c.Node(1).NextAttempt(); err == nil {
			_, err = registry.PutObject(b.Context(), metadata.PutObject{Bucket: "bucket", Key: "key", ID: layout.NewUploadID(), Part: p})
		}
		return err
	})
	for _, path := range []string{"/metrics", "/v1/gc"} { // each is requested once, regardless of b.N, because a second scrape would be cached
		began := time.Now()
		resp, err := http.Get("http://" + c.Addrs(1).Admin + path)
		c.Must(err)
		body, err := io.ReadAll(resp.Body)
		if resp.Body.Close(); err != nil || resp.StatusCode != http.StatusOK {
			b.Fatalf("%s: %s, %v", path, body, err)
		}
		b.ReportMetric(time.Since(began).Seconds()*1000, path[1:]+"-ms")
	}
	b.ReportMetric(0, "ns/op")
}
