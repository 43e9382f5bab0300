package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// fenceLab is a cluster whose last node has a fenced drive.
type fenceLab struct {
	*testcluster.Cluster
	dir     string
	failing atomic.Pointer[vfs.Op] // operations of this kind fail below this name
	body    []byte
}

func startFenced(t *testing.T, nodes int, scheme layout.Scheme) *fenceLab {
	l := &fenceLab{body: payload(1, 300_000)}
	l.Cluster = startNodes(t, nodes, scheme, quickRepair, failOperations(&l.failing), func(cfg *node.Config) {
		cfg.NoChunksInDataDir = true
		cfg.StoreDirs = []string{driveOf(cfg.DataDir)}
		if err := os.MkdirAll(cfg.StoreDirs[0], 0o700); err != nil {
			t.Error(err)
		}
	})
	l.dir = driveOf(l.Dir(nodes))
	l.Must(l.Client(1).CreateBucket(t.Context(), bucket))
	driveIn(l.Cluster, nodes, l.dir)
	l.Must(l.put("kept"))
	awaitClean(l.Cluster)
	l.failing.Store(&vfs.Op{Kind: vfs.OpSync, Name: l.dir})
	l.Eventually("the drive is fenced", func() bool {
		_ = l.put("fences") // it may fail, and only has to reach the drive
		return l.drive().State == admin.StoreFenced
	})
	return l
}

func (l *fenceLab) put(key string) error {
	return l.Client(1).PutObject(l.T.Context(), bucket, key, bytes.NewReader(l.body), int64(len(l.body)))
}

func (l *fenceLab) drive() admin.Store {
	list, err := l.Admin(1).AllNodes(l.T.Context())
	l.Must(err)
	return list.Nodes[l.Nodes-1].Stores[0]
}

func (l *fenceLab) decide(state string) (admin.StorePlan, error) {
	s := l.drive()
	return l.Admin(1).DecideStore(l.T.Context(), admin.StoreDecision{Store: s.ID, Version: s.Version, Duty: state, Reason: "test", NoRoom: true})
}

// unfence starts to lift the fence, and waits for a step.
func (l *fenceLab) unfence(step admin.UnfenceStep) (u admin.Unfence) {
	l.T.Helper()
	if plan, err := l.decide("in"); err != nil || plan.Done || !plan.Unfences {
		l.T.Fatalf("drive in = %+v, %v", plan, err)
	}
	l.Await("the step is "+string(step), func() error {
		if u = l.drive().Unfence; u.Step != step {
			return fmt.Errorf("it is %+v", u)
		}
		return nil
	})
	return u
}

func (l *fenceLab) checkInService() {
	l.T.Helper()
	driveIn(l.Cluster, l.Nodes, l.dir)
	l.Await("uploads work", func() error { return l.put("later") })
	awaitClean(l.Cluster)
	if got, err := read(l.T.Context(), l.Client(1), "kept", ""); err != nil || !bytes.Equal(got, l.body) {
		l.T.Errorf("read = %d bytes, %v", len(got), err)
	}
	if _, err := os.Stat(filepath.Join(l.dir, "fenced")); !errors.Is(err, fs.ErrNotExist) {
		l.T.Errorf("the marker file: %v", err)
	}
}

func TestTheOnlyDriveStaysFencedUntilItWorks(t *testing.T) {
	testtier.Gate(t)
	l := startFenced(t, 1, layout.Scheme{})
	segments := filepath.Join(l.dir, "segments")
	for _, op := range []vfs.Op{{Kind: vfs.OpSync, Name: l.dir}, {Kind: vfs.OpRead, Name: segments}, {Kind: vfs.OpWrite, Name: segments}} {
		l.failing.Store(&op)
		if u := l.unfence(admin.UnfenceFailed); !strings.Contains(u.Failure, syscall.EIO.Error()) {
			t.Errorf("while %v fails: %+v", op, u)
		}
		l.Eventually("the drive is still fenced", func() bool { return l.drive().State == admin.StoreFenced })
	}
	l.failing.Store(nil)
	l.unfence(admin.UnfenceDone)
	l.checkInService()

	l.Must(os.Rename(l.dir, l.dir+"-gone"))
	l.Eventually("the drive is missing", func() bool { return l.drive().MissingSeconds > 0 })
	if plan, err := l.decide("in"); !errors.Is(err, admin.ErrRefused) {
		t.Errorf("drive in for a missing drive = %+v, %v", plan, err)
	}
}

func TestAFencedDriveIsHealedBeforeItReturns(t *testing.T) {
	testtier.Gate(t)
	l := startFenced(t, 3, layout.Scheme{Data: 2, Parity: 1})
	l.failing.Store(nil)
	changeRepair(l.Cluster, l.Nodes, metadata.RepairPause)
	l.unfence(admin.UnfenceHealing) // which seals the segment, so that damage is not taken for an interrupted write
	l.Must(l.Stop(l.Nodes))
	l.Must(l.Start(l.Nodes))
	l.Eventually("the drive is fenced after a restart", func() bool {
		s := l.drive()
		return s.State == admin.StoreFenced && s.Dir != "" && !s.Unchecked
	})
	name := filepath.Join(l.dir, "segments", "00000001.segment")
	content, err := os.ReadFile(name)
	l.Must(err)
	for at := 5000; at < len(content)-8192; at += 65536 {
		content[at]++
	}
	l.Must(os.WriteFile(name, content, 0o600))
	changeRepair(l.Cluster, l.Nodes, metadata.RepairResume)
	if u := l.unfence(admin.UnfenceDone); u.DamagedChunks == 0 || u.UnhealedChunks > 0 {
		t.Errorf("the result is %+v", u)
	}
	l.Eventually("the drive has rebuilt a chunk", func() bool {
		heal := nodeNamed(l.Cluster, 1, l.Nodes).Heal
		return heal != nil && heal.AllRebuilt > 0
	})
	l.checkInService()
}

func TestAFencedDriveReturnsAfterItWasClosed(t *testing.T) {
	testtier.Slow(t)
	for _, state := range []string{"out", "dead"} {
		t.Run(state, func(t *testing.T) {
			l := startFenced(t, 4, layout.Scheme{Data: 2, Parity: 1})
			awaitClosed(l.Cluster, l.dir)
			if state == "dead" {
				_, err := l.decide(state)
				l.Must(err)
				l.Eventually("the drive is dead", func() bool { return l.drive().Duty == state })
			}
			l.failing.Store(nil)
			l.unfence(admin.UnfenceDone)
			l.checkInService()
		})
	}
}
