package metadata

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// If the term cannot be saved, the registry goes out of service. The process does not panic, and the registry can
// still be closed.
func TestATermThatCannotBeSavedEndsTheRegistryOnly(t *testing.T) {
	t.Parallel()
	broken := map[layout.NodeID]*atomic.Bool{}
	c := newCluster(t, 3, func(cfg *Config) {
		broken[cfg.Node] = &atomic.Bool{}
		cfg.Timeout, cfg.fs = 10*time.Second, brokenFS{vfs.Default, broken[cfg.Node], journal.VoteName}
	})
	setUpRegistry(t, c.nodes[0])
	n := c.follower()
	broken[n.id].Store(true)
	c.eventually("new term on every node", func() bool {
		if n.failure() == nil {
			_ = c.leader().TransferLeadership(t.Context()) // on failure, the next poll tries again
		}
		return n.failure() != nil
	})
	if err := n.Run(t.Context()); !errors.Is(err, ErrDiskFault) {
		t.Errorf("Run = %v, want ErrDiskFault", err)
	}
	if _, err := n.Bucket(t.Context(), "b"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("Bucket = %v, want ErrUnavailable", err)
	}
	c.stop(n)
	if err := c.leader().CreateBucket(t.Context(), Bucket{Name: "c", Owner: "me"}); err != nil {
		t.Errorf("CreateBucket on the others = %v", err)
	}
}

// harmLog flips a bit in both meta pages of the log's bbolt file.
func harmLog(t testing.TB, path string) {
	t.Helper()
	flip(t, path, 76, 1)
	flip(t, path, 4096+76, 1)
}

// Damage to the log of a running registry takes it out of service. It then serves no requests, and does not crash.
func TestDamageUnderARunningRegistry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.Timeout = time.Second })
	n := c.leader()
	setUpRegistry(t, n)
	harmLog(t, filepath.Join(n.dir, journal.LogName))
	_ = n.CreateBucket(t.Context(), Bucket{Name: "c", Owner: "me"})
	if err := n.Run(t.Context()); !errors.Is(err, ErrDamaged) {
		t.Errorf("Run = %v, want ErrDamaged", err)
	}
	if _, err := n.Bucket(t.Context(), "b"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("Bucket = %v, want ErrUnavailable", err)
	}
}

// If Pebble finds a corrupt block, the read fails and the registry goes out of service.
func TestACorruptRowTakesTheNodeOutOfService(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.Timeout = time.Second })
	n := c.leader()
	setUpRegistry(t, n)
	if err := n.state.DB().Flush(); err != nil {
		t.Fatal(err)
	}
	c.stop(n)
	tables, err := filepath.Glob(filepath.Join(n.dir, "state", "*", "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("tables: %v, %v", tables, err)
	}
	for _, path := range tables {
		flip(t, path, 10, 1) // in the first data block
	}
	l := &testNode{id: n.id, dir: n.dir}
	cfg := c.config(l)
	r, err := Open(cfg)
	if err == nil {
		_, err = r.Bucket(t.Context(), "b")
		if !errors.Is(err, ErrUnavailable) {
			t.Errorf("Bucket = %v, want ErrUnavailable", err)
		}
		err = errors.Join(r.Run(t.Context()), r.Close())
	}
	if !errors.Is(err, ErrDamaged) {
		t.Errorf("registry with a corrupt row: %v, want ErrDamaged", err)
	}
}
func flip(t testing.TB, path string, at int64, bit uint) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1 << bit
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}
