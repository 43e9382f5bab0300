package node_test

import (
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
)

func TestIdleNodeAnswersProbesWithoutWriting(t *testing.T) {
	t.Parallel()
	var writes atomic.Int64
	var unplugged atomic.Bool
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.OutGrace = 4 * time.Second // makes the node record its first health findings, and become idle, sooner
		cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
			if unplugged.Load() {
				return syscall.EIO
			}
			if op.Mutates() {
				writes.Add(1)
			}
			return nil
		}}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), "bucket"))
	c.Must(putKiB(c, 1, "key"))
	c.Eventually("a probe that writes nothing", func() bool {
		before := writes.Load()
		return c.Node(1).Ready(t.Context()) == nil && writes.Load() == before
	})

	unplugged.Store(true)
	if c.Node(1).Ready(t.Context()) == nil {
		t.Error("the node is ready without a drive")
	}
	unplugged.Store(false)
}
