package cluster

import (
	"bufio"
	"bytes"
	"context"
	"crypto/md5"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

var twoPlusOne = layout.Scheme{Data: 2, Parity: 1}

func startWithBucket(t *testing.T, nodes int, scheme layout.Scheme, configure ...func(*node.Config)) *testcluster.Cluster {
	c := startNodes(t, nodes, scheme, configure...)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	return c
}

// concurrently runs n requests, none of which may fail.
func concurrently(t *testing.T, n int, do func(i int) error) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if err := do(i); err != nil {
				t.Errorf("request %d: %v", i, err)
			}
		})
	}
	all.Wait()
}

// pause is a part of a body that takes some time and has no bytes.
type pause time.Duration

func (p pause) Read([]byte) (int, error) { time.Sleep(time.Duration(p)); return 0, io.EOF }

func TestPartsAndCopiesQueueForMemory(t *testing.T) {
	testtier.Gate(t)
	const count = 60 // fewer than twenty fit in the memory
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.PayloadMemory = 4 })
	ctx, client, body := t.Context(), c.Client(1), payload(1, 1200_000)
	concurrently(t, count, func(i int) error {
		slow := io.MultiReader(bytes.NewReader(body[:700_000]), pause(3*time.Second), bytes.NewReader(body[700_000:]))
		return client.PutObject(ctx, bucket, strconv.Itoa(i), slow, int64(len(body)))
	})
	id, err := client.Initiate(ctx, bucket, "copy")
	c.Must(err)
	concurrently(t, count, func(i int) error {
		r, err := c.S3(1).OK(ctx, "PUT", fmt.Sprintf("/%s/copy?partNumber=%d&uploadId=%s", bucket, i+1, id), "", "X-Amz-Copy-Source", fmt.Sprintf("/%s/%d", bucket, i))
		if err == nil && !strings.Contains(r.Body, fmt.Sprintf("%x", md5.Sum(body))) {
			err = fmt.Errorf("the copy has another ETag: %s", r.Body)
		}
		return err
	})
}

// holdMemory has an upload take the memory of node i, which has 1 MiB, until release is called. It keeps
// sending, so that it is not cut off.
func holdMemory(c *testcluster.Cluster, i int) (release func()) {
	body, feed := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() { _ = c.Client(i).PutObject(c.T.Context(), bucket, "held", body, 1<<30) }) // it never ends well
	running.Go(func() {
		for err := error(nil); err == nil; time.Sleep(100 * time.Millisecond) {
			_, err = feed.Write(make([]byte, 32<<10))
		}
	})
	c.Eventually("the upload holds memory", func() bool {
		used, _ := metric(c, i, `partstore_payload_memory_bytes{of="used"}`)
		return used > 0
	})
	return func() { feed.Close(); running.Wait() }
}

func TestAQueuedCopyIsKeptAliveAndShown(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.PayloadMemory, cfg.QueueTimeout = 1, time.Second })
	ctx, source := t.Context(), "/"+bucket+"/source"
	_, err := c.S3(2).OK(ctx, "PUT", "/"+bucket+"/source", string(payload(1, 1<<20)))
	c.Must(err)
	open, err1 := c.Client(1).Initiate(ctx, bucket, "copy")
	aborted, err2 := c.Client(1).Initiate(ctx, bucket, "copy")
	c.Must(errors.Join(err1, err2))
	release := holdMemory(c, 1)

	var copies sync.WaitGroup
	defer copies.Wait()
	defer release()
	for query, want := range map[string]string{"": "CopyObjectResult", "?partNumber=1&uploadId=" + open: "CopyPartResult", "?partNumber=1&uploadId=" + aborted: "Error"} {
		copies.Go(func() {
			header := []string{"X-Amz-Copy-Source", source}
			if query == "" {
				header = append(header, "X-Amz-Checksum-Algorithm", "SHA256") // or it would share the source's data
			}
			r, err := c.S3(1).OK(ctx, "PUT", "/"+bucket+"/copy"+query, "", header...)
			var result struct{ XMLName xml.Name }
			if err := errors.Join(err, xml.Unmarshal([]byte(r.Body), &result)); err != nil || result.XMLName.Local != want || !strings.HasPrefix(r.Body, xml.Header+" ") {
				t.Errorf("got %q, %v; want white space and then %s", r.Body, err, want)
			}
		})
	}
	c.AwaitStatus(2, "three copies wait", func(s admin.Status) bool { return s.Queue.Waiting == 3 })
	if waiting, err := metric(c, 1, `partstore_queue_requests{for="memory"}`); waiting != 3 {
		t.Errorf("the metric counts %d requests, %v", waiting, err)
	}
	r, err := c.S3(1).Do(ctx, "PUT", "/"+bucket+"/refused", string(payload(2, 1<<20)))
	if err != nil || r.Status != http.StatusServiceUnavailable || r.Header.Get("Retry-After") == "" {
		t.Errorf("an upload behind them = %+v, %v", r, err)
	}
	if r, err := c.S3(1).Do(ctx, "GET", "/"+bucket, ""); err != nil || r.Status != http.StatusServiceUnavailable {
		t.Errorf("a listing without memory = %+v, %v", r, err)
	}
	c.AwaitStatus(2, "they wait on", func(s admin.Status) bool { return s.Queue.LongestSeconds > 5 && s.Queue.Refused == 2 })
	_, err = c.S3(2).OK(ctx, "DELETE", "/"+bucket+"/copy?uploadId="+aborted, "")
	c.Must(err)
}

func TestARefusalReachesAClientThatDoesNotWaitForContinue(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 1, layout.Scheme{})
	for _, addr := range []string{c.Addrs(1).S3, c.Addrs(1).Client} {
		conn, err := net.Dial("tcp", addr)
		c.Must(err)
		defer conn.Close()
		const size = 16 << 20
		_, err = fmt.Fprintf(conn, "PUT /%s/key HTTP/1.1\r\nHost: %s\r\nExpect: 100-continue\r\nContent-Length: %d\r\n\r\n%s", bucket, addr, size, make([]byte, size))
		c.Must(err, "send the body")
		r, err := http.ReadResponse(bufio.NewReader(conn), nil)
		c.Must(err)
		if r.Body.Close(); r.StatusCode/100 != 4 {
			t.Errorf("an anonymous upload to %s got status %d", addr, r.StatusCode)
		}
	}
}

func TestTheFirstUploadFollowsTheFirstBucket(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c := testcluster.Launch(t, t.TempDir(), 1, layout.Scheme{})
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	for c.Client(1).CreateBucket(ctx, bucket) != nil { // without a pause, because the gap is short
		c.Must(ctx.Err())
	}
	c.Must(c.Client(1).PutObject(ctx, bucket, "key", strings.NewReader("x"), 1))
}

// After one failed write, the only drive is too slow for the usual trials.
func TestUploadsWaitForADriveThatIsOnlySlow(t *testing.T) {
	testtier.Gate(t)
	var failing, slow atomic.Bool
	c := startWithBucket(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
			if op.Kind == vfs.OpSync && slow.Load() && strings.Contains(op.Name, "/segments/") {
				time.Sleep(2100 * time.Millisecond)
			}
			if strings.HasSuffix(op.Name, "/segments") && failing.Load() {
				return syscall.EMFILE
			}
			return nil
		}}
	})
	put := func() error { return c.Client(1).PutObject(t.Context(), bucket, "key", strings.NewReader("x"), 1) }
	c.Must(put())
	if failing.Store(true); put() == nil {
		t.Fatal("the write did not fail")
	}
	c.AwaitStatus(1, "the drive is avoided", func(s admin.Status) bool { return s.Groups.Whole == 0 })
	slow.Store(true)
	defer slow.Store(false)
	failing.Store(false)
	c.Must(put())
}

func TestABusyNodeWaitsLongerForTheRegistry(t *testing.T) {
	testtier.Gate(t)
	const timeout, uploads = 2 * time.Second, 30
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.RegistryTimeout = timeout })
	ctx, leave := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer leave()
	for range uploads {
		running.Go(func() {
			_ = c.Client(1).PutObject(ctx, bucket, "unended", io.MultiReader(strings.NewReader(strings.Repeat("x", 64<<10)), until{ctx}), 1<<20)
		})
	}
	c.Eventually("the uploads have begun", func() bool {
		used, _ := metric(c, 1, `partstore_payload_memory_bytes{of="used"}`)
		return used >= uploads*512<<10
	})
	c.Isolate(1)
	concurrently(t, 2, func(i int) error {
		began := time.Now()
		r, err := c.S3(1).Do(ctx, []string{"GET", "DELETE"}[i], "/"+bucket+"/absent", "")
		if took := time.Since(began); err == nil && (r.Status != http.StatusServiceUnavailable || took < 6*timeout) {
			err = fmt.Errorf("status %d after %s", r.Status, took)
		}
		return err
	})
}
