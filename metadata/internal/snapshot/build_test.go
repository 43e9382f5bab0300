package snapshot

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// buildRows writes rows of 1 MiB and takes a snapshot. Once the database is open, fault decides on each file write.
func buildRows(t *testing.T, rows int, fault func(path string) error) error {
	var opened atomic.Bool
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && opened.Load() {
			return fault(op.Path)
		}
		return nil
	}))
	log := slog.New(slog.DiscardHandler)
	store, err := OpenStore(StoreConfig{FS: fs, Dir: "/snapshots", Log: log})
	if err != nil {
		t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() {
		result <- Build(StateConfig{FS: fs, Dir: "/state", Log: log, CacheBytes: 1 << 20, Fail: func(error) {}}, func(s *State) error {
			opened.Store(true)
			value := make([]byte, 1<<20)
			for i := range rows {
				if err := s.DB().Set(fmt.Append(nil, i), value, pebble.NoSync); err != nil {
					return err
				}
			}
			return store.Make(t.Context(), s, 1, 1, raft.Configuration{})
		})
	}()
	testwait.Until(t, "the build has ended", func() bool { return len(result) > 0 })
	return <-result
}

// stallingRows is more than the memtables of buildRows can hold.
const stallingRows = 32

func TestABuildEndsIfItCannotFlush(t *testing.T) {
	for _, file := range []string{"MANIFEST", ".sst"} {
		for _, rows := range []int{1, stallingRows} {
			t.Run(fmt.Sprint(file, "/", rows), func(t *testing.T) {
				err := buildRows(t, rows, func(path string) error {
					if strings.Contains(path, file) {
						return syscall.EIO
					}
					return nil
				})
				if !errors.Is(err, disk.ErrFault) || !errors.Is(err, syscall.EIO) {
					t.Errorf("got %v, want a disk fault with its cause", err)
				}
			})
		}
	}
}

func TestABuildContinuesOnceTheDiskHasSpace(t *testing.T) {
	var writes atomic.Int32
	err := buildRows(t, stallingRows, func(path string) error {
		if strings.HasSuffix(path, ".sst") && writes.Add(1) <= 2 {
			return syscall.ENOSPC
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
