package node_test

import (
	"bytes"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/cluster/plan"
)

func TestADriveWithUnreadFilesCallsNoChunkAbsent(t *testing.T) {
	t.Parallel()
	var failing atomic.Bool
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
			if failing.Load() && op.Kind == vfs.OpRead && filepath.Base(op.Name) == "00000001.segment" {
				return syscall.EIO
			}
			return nil
		}}
	})
	expect := func(want plan.Presence) {
		t.Helper()
		d := c.Node(1).Deleters()
		got, err := d.Work.Locate(t.Context(), d.Drive.ID(), make([]layout.ChunkID, 1))
		if err != nil || !slices.Equal(got, []plan.Presence{want}) {
			t.Errorf("the presence is %v, %v; want %v", got, err, want)
		}
	}
	body := make([]byte, 300_000)
	c.Must(c.Client(1).CreateBucket(t.Context(), "photos"))
	c.Must(c.Client(1).PutObject(t.Context(), "photos", "old", bytes.NewReader(body), int64(len(body))))
	expect(plan.Absent)
	c.Must(c.Stop(1))
	failing.Store(true)
	c.Must(c.Start(1))
	c.WaitReady()
	expect(plan.Unknown)
}
