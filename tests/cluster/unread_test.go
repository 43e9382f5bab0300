package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// unreadLab is a cluster whose last node was started while it could not read the segment of the object "old".
type unreadLab struct {
	fenceLab
	segment string
}

func startUnread(t *testing.T, nodes int, scheme layout.Scheme, beforeRestart func(*testcluster.Cluster)) *unreadLab {
	l := &unreadLab{}
	l.body = payload(1, 300_000)
	l.Cluster = startNodes(t, nodes, scheme, quickRepair, failOperations(&l.failing))
	l.Must(l.Client(1).CreateBucket(t.Context(), bucket))
	l.Must(l.put("old"))
	awaitClean(l.Cluster)
	l.segment = filepath.Join(l.drive().Dir, "segments", "00000001.segment")
	beforeRestart(l.Cluster)
	l.Must(l.Stop(nodes))
	l.failing.Store(&vfs.Op{Kind: vfs.OpRead, Name: l.segment})
	l.Must(l.Start(nodes))
	l.Eventually("health reports the file and its chunk", func() bool {
		return l.reports(admin.ReasonDriveUnreadable) && l.reports(admin.ReasonDriveIncomplete)
	})
	l.Await("uploads work", func() error { return l.put("new") })
	l.Must(tick.Sleep(t.Context(), 2500*time.Millisecond)) // two chances to discard it
	if _, err := os.Stat(l.segment); err != nil || l.reports(admin.ReasonObjectsLost) {
		t.Fatalf("the segment was given up: %v", err)
	}
	return l
}

// failOperations makes the drives fail the operations of one kind below one name.
func failOperations(failing *atomic.Pointer[vfs.Op]) func(*node.Config) {
	return func(cfg *node.Config) {
		cfg.StoreFS = &vfs.Fault{FS: cfg.StoreFS, Before: func(op vfs.Op) error {
			if fails := failing.Load(); fails != nil && op.Kind == fails.Kind && vfs.Within(op.Name, fails.Name) {
				return syscall.EIO
			}
			return nil
		}}
	}
}

func (l *unreadLab) reports(code string) bool {
	s, err := l.Admin(1).Status(l.T.Context())
	return err == nil && hasFinding(s, code)
}

func (l *unreadLab) awaitReadable(keys ...string) {
	l.T.Helper()
	for _, key := range keys {
		l.Eventually(key+" is readable", func() bool {
			got, err := read(l.T.Context(), l.Client(l.Nodes), key, "")
			return err == nil && bytes.Equal(got, l.body)
		})
	}
}

func (l *unreadLab) awaitDiscarded() {
	l.T.Helper()
	l.Eventually("the segment is gone", func() bool {
		_, err := os.Stat(l.segment)
		return errors.Is(err, os.ErrNotExist) && !l.reports(admin.ReasonDriveUnreadable)
	})
}

func TestAnUnreadSegmentIsReadAgainWithoutARestart(t *testing.T) {
	testtier.Gate(t)
	l := startUnread(t, 1, layout.Scheme{}, func(*testcluster.Cluster) {})
	l.failing.Store(nil)
	l.awaitReadable("old", "new")
	awaitClean(l.Cluster)
	if l.reports(admin.ReasonDriveUnreadable) {
		t.Error("health still reports the file")
	}
}

func TestAnUnreadSegmentGoesOnceItsChunksAreHealed(t *testing.T) {
	testtier.Gate(t)
	l := startUnread(t, 3, layout.Scheme{Data: 2, Parity: 1}, func(c *testcluster.Cluster) { changeRepair(c, 1, metadata.RepairPause) })
	changeRepair(l.Cluster, 1, metadata.RepairResume)
	l.awaitDiscarded()
	awaitClean(l.Cluster)
	l.Must(l.Stop(1))
	l.awaitReadable("old", "new")
}

func TestOnlyAnOperatorDiscardsAnUnreadOnlyCopy(t *testing.T) {
	testtier.Gate(t)
	l := startUnread(t, 1, layout.Scheme{}, func(*testcluster.Cluster) {})
	request := admin.UnreadDiscard{Store: l.drive().ID}
	if _, err := admin.DiscardUnread.Call(t.Context(), l.Admin(1), request); !errors.Is(err, admin.ErrMargin) {
		t.Fatalf("without the override: %v", err)
	}
	request.AllowDataLoss = true
	_, err := admin.DiscardUnread.Call(t.Context(), l.Admin(1), request)
	l.Must(err)
	l.awaitDiscarded()
	l.Eventually("health reports the lost object", func() bool { return l.reports(admin.ReasonObjectsLost) })
	l.awaitReadable("new")
}
