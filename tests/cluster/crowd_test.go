package cluster

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

// Clients that take nothing of what they are sent, or do not end what they send, and come
// back when they are refused, get no other client refused: not one with the same key, and
// not while they would have several times the memory that there is.
func TestSlowClientsHaveNobodyRefused(t *testing.T) {
	testtier.Gate(t)
	c := start(t, func(cfg *node.Config) { cfg.PayloadMemory = 16 })
	body := payload(1, 100_000)
	long := payload(2, 16<<20)
	c.Must(c.Client(1).PutObject(t.Context(), bucket, "long", bytes.NewReader(long), int64(len(long))), "long object")

	ctx, leave := context.WithCancel(t.Context())
	var crowd, arrived sync.WaitGroup
	// unended is a body of which so much is sent.
	unended := func(n int) io.Reader { return io.MultiReader(bytes.NewReader(long[:n]), until{ctx}) }
	come := func(host int, do func(*qsclient.Client) error) {
		client := *c.Client(1)
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(host))}}
		client.HTTP = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialer.DialContext}}
		arrived.Add(1)
		crowd.Go(func() {
			tried := sync.OnceFunc(arrived.Done)
			defer tried()
			for ctx.Err() == nil {
				time.AfterFunc(time.Second, tried) // by then it holds what it gets
				_ = do(&client)                    // refused, cut off, or the test is over
				select {
				case <-time.After(200 * time.Millisecond):
				case <-ctx.Done():
				}
			}
		})
	}
	for i := range 20 {
		come(2+i%4, func(client *qsclient.Client) error {
			r, err := client.GetObject(ctx, bucket, "long", "")
			if err == nil {
				_, _ = until{ctx}.Read(nil)
				err = r.Close()
			}
			return err
		})
		come(2+i%4, func(client *qsclient.Client) error {
			return client.PutObject(ctx, bucket, "unended", unended([]int{1, 300_000}[i%2]), int64(len(long)))
		})
		come(2+i%4, func(client *qsclient.Client) error {
			resp, err := client.Do(ctx, qsclient.Request{
				Method: http.MethodPost, Bucket: bucket, Size: 1 << 20, Header: http.Header{"Content-Type": {"multipart/form-data; boundary=XX"}},
				Body: io.MultiReader(bytes.NewReader([]byte("--XX\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\n")), unended(500_000)),
			})
			if err == nil {
				err = resp.Body.Close()
			}
			return err
		})
	}
	arrived.Wait()
	for i := range 50 {
		if err := c.Client(1).PutObject(t.Context(), bucket, "object", bytes.NewReader(body), int64(len(body))); err != nil {
			t.Errorf("PUT %d beside the crowd: %v", i, err)
		}
		if got, err := read(t.Context(), c.Client(1), "object", ""); err != nil || !bytes.Equal(got, body) {
			t.Errorf("GET %d beside the crowd: %d bytes, %v", i, len(got), err)
		}
	}
	leave()
	crowd.Wait()
}

// until is a body that goes on without a byte until its context ends.
type until struct{ ctx context.Context }

func (u until) Read([]byte) (int, error) {
	<-u.ctx.Done()
	return 0, u.ctx.Err()
}
