package node_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
)

func TestOneHungDriveBlocksNeitherProbesNorUploads(t *testing.T) {
	t.Parallel()
	var hung sync.RWMutex
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	c := testcluster.Start(t, 1, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) {
		cfg.StoreDirs = dirs
		first := cfg.DataDir
		cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
			if strings.HasPrefix(op.Name, first) {
				hung.RLock()
				defer hung.RUnlock()
			}
			return nil
		}}
	})
	upload := func(ctx context.Context) {
		for i := range 20 { // enough uploads to use every drive
			c.Must(c.Client(1).PutObject(ctx, "bucket", fmt.Sprint(i), bytes.NewReader(make([]byte, 1024)), 1024))
		}
	}
	c.Must(c.Client(1).CreateBucket(t.Context(), "bucket"))
	upload(t.Context())

	hung.Lock()
	defer hung.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), 29*time.Second) // shorter than the erasure engine's own timeout for a hung drive
	defer cancel()
	for _, path := range []string{"/readyz", "/metrics"} {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.Addrs(1).Admin+path, nil)
		c.Must(err)
		resp, err := http.DefaultClient.Do(req)
		c.Must(err)
		c.Must(resp.Body.Close())
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", path, resp.Status)
		}
	}
	upload(ctx)
}
