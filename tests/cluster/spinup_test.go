package cluster

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
)

func TestRequestsWaitForDrivesThatSpinUp(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			var asleep sync.RWMutex
			c := startNodes(t, nodes, layout.Scheme{}, func(cfg *node.Config) {
				cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(vfs.Op) error {
					asleep.RLock()
					defer asleep.RUnlock()
					return nil
				}}
			})
			content := bytes.Repeat([]byte("0123456789"), 200_000)
			put := func(key string, size int64) {
				if err := c.Client(1).PutObject(t.Context(), bucket, key, bytes.NewReader(content[:size]), size); err != nil {
					t.Errorf("put %s: %v", key, err)
				}
			}
			c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
			put("old", int64(len(content)))

			asleep.Lock()
			time.AfterFunc(12*time.Second, asleep.Unlock)
			var uploads sync.WaitGroup
			defer uploads.Wait()
			uploads.Go(func() { put("small", 100) })
			uploads.Go(func() { put("large", int64(len(content))) })
			body, err := c.Client(1).GetObject(t.Context(), bucket, "old", "")
			c.Must(err)
			defer body.Close()
			if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, content) {
				t.Errorf("got %d bytes, %v", len(got), err)
			}
		})
	}
}
