package robustness

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/qsclient"
)

var (
	crowd    = flag.Int("crowd", 0, "how many slow readers, and as many slow writers, TestACrowdOfSlowClients sends to one node; without, it does not run")
	crowdFor = flag.Duration("crowd.for", 30*time.Second, "how long they stay")
)

// crowdHosts is from how many addresses they come.
const crowdHosts = 4

// TestACrowdOfSlowClients prints what other clients of a node notice of very many slow
// ones, and what the node needs for them. None of the others may be refused.
func TestACrowdOfSlowClients(t *testing.T) {
	if *crowd == 0 {
		t.Skip("a measurement; give -crowd 500")
	}
	c := start(t)
	object, part := payload(1, 0, othersObject), payload(2, 0, othersPart)
	const long = 64 << 20
	c.must(c.client(1).PutObject(t.Context(), bucket, "object", newSlow(object, len(object)), othersObject))
	c.must(c.client(1).PutObject(t.Context(), bucket, "long", newSlow(nil, long), long))

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var writes, reads gauge
	var others, slow sync.WaitGroup
	for i := range 2 {
		others.Go(func() { c.writeOn(ctx, c.client(1), fmt.Sprintf("written-%d", i), part, &writes) })
		others.Go(func() { c.readOn(ctx, c.client(1), object, &reads) })
	}
	measure := func(what string) {
		began, most, cpu, all, own := time.Now(), 0, c.cpu(1), c.allCPU(), ownCPU()
		for time.Since(began) < *crowdFor {
			time.Sleep(100 * time.Millisecond)
			most = max(most, c.resident(1))
		}
		processors := func(used time.Duration) float64 { return used.Seconds() / time.Since(began).Seconds() }
		t.Logf("%s: %d MiB in use, at most %d MiB resident; %.1f processors, all nodes %.1f, all clients %.1f",
			what, c.inUse(1)>>20, most>>10, processors(c.cpu(1)-cpu), processors(c.allCPU()-all), processors(ownCPU()-own))
		for name, g := range map[string]*gauge{"writes": &writes, "reads": &reads} {
			t.Logf("%s, %s: %s", what, name, g.since(began, time.Now()))
			if errs := g.failures(began); len(errs) > 0 {
				t.Errorf("%s: %d %s of others failed: %v", what, len(errs), name, errs[0])
			}
		}
	}
	measure("alone")
	crowded, leave := context.WithCancel(t.Context())
	defer leave()
	var now, refused, ended atomic.Int64
	come := func(i int, do func(client *qsclient.Client) error) {
		client := *c.client(1)
		client.HTTP = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: from(2 + i%crowdHosts)}}
		slow.Go(func() {
			for crowded.Err() == nil {
				now.Add(1)
				err := do(&client)
				now.Add(-1)
				if qsclient.StatusOf(err) == http.StatusServiceUnavailable {
					refused.Add(1)
				} else {
					ended.Add(1)
				}
				select { // it comes back, as it is told to
				case <-time.After(time.Second):
				case <-crowded.Done():
				}
			}
		})
	}
	for i := range *crowd {
		come(i, func(client *qsclient.Client) error {
			r, err := client.GetObject(crowded, bucket, "long", "")
			if err != nil {
				return err
			}
			defer r.Close()
			_, err = io.Copy(io.Discard, slowReader{crowded, r})
			return err
		})
		come(i, func(client *qsclient.Client) error { // some stop in the first stripe, some later
			first := []int{1, 100_000, 300_000, 600_000}[i%4]
			return client.PutObject(crowded, bucket, "slow", slowReader{crowded, newSlow(nil, long)}.after(first), long)
		})
	}
	for i := range *crowd * 2 / 5 {
		come(i, func(client *qsclient.Client) error {
			resp, err := client.Do(crowded, qsclient.Request{
				Method: http.MethodPost, Bucket: bucket, Header: http.Header{"Content-Type": {"multipart/form-data; boundary=XX"}}, Size: long,
				Body: io.MultiReader(newSlow([]byte("--XX\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\n"), 50), slowReader{crowded, newSlow(nil, long)}.after(1_000_000)),
			})
			if err != nil {
				return err
			}
			resp.Body.Close()
			return &qsclient.Error{Status: resp.StatusCode}
		})
	}
	measure("while the crowd comes")
	measure("with the crowd")
	t.Logf("of the crowd %d are connected; %d were refused and %d cut off or done", now.Load(), refused.Load(), ended.Load())
	leave()
	slow.Wait()
	measure("afterwards")
	stop()
	others.Wait()
}

func (g *gauge) failures(since time.Time) (errs []error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, op := range g.done {
		if op.err != nil && op.ended.After(since) {
			errs = append(errs, op.err)
		}
	}
	return errs
}

// inUse is the memory of node i without garbage, in bytes.
func (c *cluster) inUse(i int) int {
	resp, err := http.Get(c.AdminURL(i) + "/debug/pprof/heap?gc=1")
	c.must(err)
	_, err = io.Copy(io.Discard, resp.Body)
	c.must(errors.Join(err, resp.Body.Close()))
	return c.metric(i, "go_memstats_heap_alloc_bytes")
}

// metric is one without labels.
func (c *cluster) metric(i int, name string) int {
	resp, err := http.Get(c.AdminURL(i) + "/metrics")
	c.must(err)
	b, err := io.ReadAll(resp.Body)
	c.must(errors.Join(err, resp.Body.Close()))
	m := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(b)
	if m == nil {
		c.t.Fatalf("node %d has no metric %s", i, name)
	}
	n, err := strconv.ParseFloat(string(m[1]), 64)
	c.must(err)
	return int(n)
}

// resident is the memory of node i in KiB.
func (c *cluster) resident(i int) int {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.PID(i)))
	c.must(err)
	m := regexp.MustCompile(`VmRSS:\s+(\d+) kB`).FindSubmatch(b)
	if m == nil {
		c.t.Fatalf("no VmRSS in %s", b)
	}
	n, err := strconv.Atoi(string(m[1]))
	c.must(err)
	return n
}

// cpu is the processor time of node i.
func (c *cluster) cpu(i int) time.Duration {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.PID(i)))
	c.must(err)
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+2:]))
	user, err := strconv.Atoi(fields[11])
	c.must(err)
	system, err := strconv.Atoi(fields[12])
	c.must(err)
	return time.Duration(user+system) * 10 * time.Millisecond // ticks of Linux
}

func (c *cluster) allCPU() (sum time.Duration) {
	for i := range c.Nodes() {
		sum += c.cpu(i + 1)
	}
	return sum
}

func ownCPU() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u) // never fails
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// from dials from an address of this machine, with little room for what arrives.
func from(host int) func(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(host))}}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := d.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return conn, conn.(*net.TCPConn).SetReadBuffer(16 << 10)
	}
}

// newSlow is text, and zeros up to a size.
func newSlow(text []byte, size int) io.Reader {
	return io.LimitReader(io.MultiReader(bytes.NewReader(text), zeros{}), int64(size))
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

// slowReader reads 100 bytes a second.
type slowReader struct {
	ctx context.Context
	r   io.Reader
}

func (s slowReader) Read(p []byte) (int, error) {
	select {
	case <-time.After(time.Second):
		return s.r.Read(p[:min(len(p), 100)])
	case <-s.ctx.Done():
		return 0, s.ctx.Err()
	}
}

// after reads so many bytes at once before it is slow.
func (s slowReader) after(n int) io.Reader { return io.MultiReader(io.LimitReader(s.r, int64(n)), s) }

const othersPart, othersObject = 1 << 20, 1 << 20

// writeOn writes the same bytes as parts of one upload and checks their ETags.
func (c *cluster) writeOn(ctx context.Context, client *qsclient.Client, key string, body []byte, g *gauge) {
	var id string
	err := c.insist(func() (err error) { id, err = client.Initiate(ctx, bucket, key); return err })
	if err != nil {
		c.t.Errorf("initiate: %v", err)
		return
	}
	sum := md5.Sum(body)
	for number := 0; ctx.Err() == nil; number = (number + 1) % 1000 {
		began := time.Now()
		etag, err := client.PutPart(ctx, bucket, key, id, number, bytes.NewReader(body), int64(len(body)))
		if ctx.Err() != nil {
			return
		}
		c.judge(err)
		if err == nil && etag != hex.EncodeToString(sum[:]) {
			c.t.Errorf("part %d: ETag %s is not the body's MD5", number, etag)
		}
		g.add(began, err)
	}
}

// readOn reads the object over and over.
func (c *cluster) readOn(ctx context.Context, client *qsclient.Client, want []byte, g *gauge) {
	for ctx.Err() == nil {
		began := time.Now()
		var got []byte
		r, err := client.GetObject(ctx, bucket, "object", "")
		if err == nil {
			got, err = io.ReadAll(r)
			err = errors.Join(err, r.Close())
		}
		if ctx.Err() != nil {
			return
		}
		c.judge(err)
		if err == nil && !bytes.Equal(got, want) {
			c.t.Errorf("the object reads as %d bytes, which differ", len(got))
		}
		g.add(began, err)
	}
}

// judge lets nothing pass but success and a clear "not now".
func (c *cluster) judge(err error) {
	if err != nil && qsclient.StatusOf(err) != http.StatusServiceUnavailable {
		c.t.Errorf("request failed: %v", err)
	}
}
