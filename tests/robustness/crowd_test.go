package robustness

import (
	"bytes"
	"context"
	"flag"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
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
	testtier.Slow(t)
	if *crowd == 0 {
		t.Skip("opt-in: a measurement; run it with -crowd 500")
	}
	t.Parallel()
	c := runWithDefaultProbe(t, testprocess.Config{})
	const long = 64 << 20
	c.Must(c.Client(1).PutObject(t.Context(), bucket, "long", newSlow(nil, long), long))

	writers := c.loadConfig(2, 1, 1)
	writers.Workload, writers.PartSize, writers.Parts = "put", "1MiB", 1000
	others := map[string]*running{
		"writes": c.newBook().start(writers),
		"reads":  c.newBook().start(c.loadConfig(2, 2, 1), "{keys: {count: 1, size: 1MiB}, mix: [{do: get}]}"),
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
		for name, l := range others {
			t.Logf("%s, %s: %s", what, name, describe(l.Lap()))
		}
	}
	measure("alone")
	crowded, leave := context.WithCancel(t.Context())
	defer leave()
	var slow sync.WaitGroup
	var now, refused, ended atomic.Int64
	come := func(i int, do func(client *qsclient.Client) error) {
		client := *c.Client(1)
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
	for name, l := range others {
		if r := l.stop(); r.Errors > 0 {
			t.Errorf("%d %s of others failed", r.Errors, name)
		}
	}
}

// from dials from an address of this machine, with a small receive buffer.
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
