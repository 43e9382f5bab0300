package cluster

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// smallWindow connects with a receive buffer that holds little of a download.
func smallWindow(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return conn, conn.(*net.TCPConn).SetReadBuffer(256 << 10)
}

func TestADownloadOutlivesReencodingAndAnOverwrite(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, layout.Scheme{Data: 1, Parity: 1}, eagerly, func(cfg *node.Config) {
		cfg.SealingKeys = base64.StdEncoding.EncodeToString(payload(1, 32))
	})
	ctx, client := t.Context(), *c.Client(2)
	client.HTTP = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: smallWindow}}
	body := uploadWhole(t, c, []int{1}, "parts", 1, 8<<20, 5<<20, 1<<20)
	_, err := c.S3(1).OK(ctx, "PUT", "/"+bucket+"/encrypted", string(body), "X-Amz-Server-Side-Encryption", "AES256")
	long := bytes.Repeat(body, 3) // more than the node's read-ahead and the sockets can hold
	c.Must(errors.Join(err, client.PutObject(ctx, bucket, "replaced", bytes.NewReader(long), int64(len(long)))))
	downloads := map[string]io.Reader{}
	for _, key := range []string{"parts", "encrypted", "replaced"} {
		r, err := client.GetObject(ctx, bucket, key, "")
		c.Must(err)
		defer r.Close()
		downloads[key] = r
	}
	c.Must(client.PutObject(ctx, bucket, "replaced", strings.NewReader("other"), 5))
	_, err = c.Admin(1).ChangeScheme(ctx, admin.SchemeChange{To: twoPlusOne, Force: true})
	c.Must(err)
	c.Eventually("the objects are re-encoded", func() bool { return len(chunksOf(c, 2, "parts")) == 9 && len(chunksOf(c, 2, "encrypted")) == 3 })
	c.Eventually("only the overwritten object is not freed", func() bool {
		s, err := c.Admin(2).Garbage(ctx)
		return err == nil && s.Entries == 1
	})
	for key, want := range map[string][]byte{"parts": body, "encrypted": body, "replaced": long} {
		if got, err := io.ReadAll(downloads[key]); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %d bytes, %v", key, len(got), err)
		}
	}
	waitUntilFreed(c, 2)
}
