package metadata

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/layout"
)

// A full registry can still drop its lookup index and delete data. The leader rebuilds the index once there is
// free space.
func TestIndexWaitsForSpace(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	free.Store(1 << 30)
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.MinimumVersions, cfg.fs = acceptAllVersions{}, freeSpaceFS{vfs.Default, &free}
		cfg.LowSpace, cfg.SpaceInterval = 1000, 5*time.Millisecond
	})
	n := c.follower()
	inc := setUpRegistry(t, n)
	ref := newUpload(t, n, "b", "k")
	if err := n.CommitPart(t.Context(), ref, testPart(1, MinPartSize, layout.NewAttemptID(inc, n.Now(), 1))); err != nil {
		t.Fatal(err)
	}
	if err := n.Reindex(t.Context()); !errors.Is(err, ErrNotYet) {
		t.Errorf("Reindex before the upgrade = %v, want ErrNotYet", err)
	}
	c.eventually("the upgrade", func() bool { return c.leader().RaiseVersion(t.Context(), Version7) == nil && n.Knows(Version7) })
	if s, err := n.IndexStatus(); err != nil || s != (IndexStatus{Complete: true, Rows: 1}) {
		t.Errorf("index after the upgrade = %+v, %v", s, err)
	}

	free.Store(900)
	c.eventually("a full registry", func() bool { return errors.Is(c.create(n, "more"), ErrFull) })
	if err := errors.Join(n.Reindex(t.Context()), n.AbortUpload(t.Context(), ref)); err != nil {
		t.Fatal(err)
	}
	if _, err := n.BuildIndex(t.Context()); !errors.Is(err, ErrFull) {
		t.Errorf("BuildIndex in a full registry = %v, want ErrFull", err)
	}

	free.Store(1 << 30)
	c.eventually("the index of the part and its garbage entry", func() bool {
		s, err := n.IndexStatus()
		return err == nil && s == IndexStatus{Complete: true, Rows: 2}
	})
	c.sameState()
}
