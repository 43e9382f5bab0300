package chunkstore

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// DiskConfig.Observe must be called for each sync and each read, with at least the time that the drive took.
func TestObserveReportsDriveLatency(t *testing.T) {
	const slow = 5 * time.Millisecond
	var mu sync.Mutex
	var seen []string
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	d, err := OpenDisk(DiskConfig{
		Dir: "/store", Cluster: layout.NewClusterID(),
		FS: &vfs.Fault{FS: vfs.NewMem(), Before: func(op vfs.Op) error {
			if op.Kind == vfs.OpRead || op.Kind == vfs.OpSync {
				time.Sleep(slow)
			}
			return nil
		}},
		Observe: func(do string, took time.Duration) {
			mu.Lock()
			defer mu.Unlock()
			if seen = append(seen, do); took < slow {
				t.Errorf("%s took %v, and the drive takes %v", do, took, slow)
			}
		},
	})
	must(err)
	w, err := d.Create(t.Context(), layout.ChunkID{}, nil)
	must(err)
	must(w.WriteBlock([]byte("block")))
	must(w.Commit())
	r, err := d.Open(t.Context(), layout.ChunkID{}, 0, 1)
	must(err)
	_, err = r.Next(make([]byte, layout.BlockBufferSize))
	must(err)
	must(r.Close())
	must(d.Close())
	if want := []string{"sync", "read"}; !slices.Equal(seen, want) {
		t.Errorf("observed %v, want %v", seen, want)
	}
}
