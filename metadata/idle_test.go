package metadata

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestIdleSingleNodeWritesOnlyItsDailyAudit(t *testing.T) {
	testtier.Gate(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.tune = func(c *Config) { c.DigestInterval, c.SpaceInterval = 10*time.Minute, time.Hour }
		w.form(1)
		p := w.theLeader()
		newUpload(t, p, "b", "k")
		time.Sleep(11 * time.Minute)
		applied, audit := p.fsm.applied.load(), p.Status().Audit.Index
		if audit == 0 {
			t.Error("the last change was not audited")
		}
		time.Sleep(23 * time.Hour)
		if entries := p.fsm.applied.load() - applied; entries > 0 || !p.Idle() {
			t.Errorf("%d log entries in 23 hours; Idle = %t", entries, p.Idle())
		}
		time.Sleep(time.Hour)
		if p.Status().Audit.Index == audit {
			t.Error("no audit after a day")
		}
		w.close()
	})
}

// idleNode is a single node whose clock can jump and whose file system can fail.
type idleNode struct {
	*testNode
	cluster     *cluster
	incarnation layout.Incarnation
	skipped     atomic.Int64
	unplugged   atomic.Bool
}

func newIdleNode(t *testing.T) *idleNode {
	n, began := &idleNode{}, time.Now()
	n.cluster = newCluster(t, 1, func(cfg *Config) {
		cfg.TickInterval = 20 * time.Millisecond
		cfg.elapsed = func() time.Duration { return time.Since(began) + time.Duration(n.skipped.Load()) }
		cfg.fs = errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(errorfs.Op) error {
			if n.unplugged.Load() {
				return syscall.EIO
			}
			return nil
		}))
	})
	n.testNode = n.cluster.leader()
	n.incarnation = setUpRegistry(t, n)
	n.cluster.eventually("an idle registry", n.Idle)
	return n
}

func TestIdleTimeCounts(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	n := newIdleNode(t)
	weeks := func(at layout.RegistryTime) int64 { return int64(at) / week.Milliseconds() }
	ref := newUpload(t, n, "b", "k")

	n.skipped.Add(int64(week))
	if weeks(n.RunningTime()) != 1 || weeks(n.Now()) != 0 {
		t.Errorf("after a week, RunningTime = %d and Now = %d", n.RunningTime(), n.Now())
	}
	if err := n.CommitPart(t.Context(), ref, testPart(1, 1, layout.NewAttemptID(n.incarnation, n.AttemptTime(), 1))); err != nil {
		t.Errorf("the first upload after a week: %v", err)
	}

	n.skipped.Add(int64(week))
	n.cluster.stop(n.testNode)
	n.cluster.start(n.testNode)
	if now := n.cluster.leader().Now(); weeks(now) != 2 {
		t.Errorf("after two weeks and a restart, Now = %d", now)
	}

	second := n.cluster.join()
	n.skipped.Add(int64(week))
	n.cluster.eventually("the third week on a new member", func() bool { return weeks(second.Now()) == 3 })
}

func TestIdleNodeNoticesThatItsDriveIsGone(t *testing.T) {
	t.Parallel()
	n := newIdleNode(t)
	n.unplugged.Store(true)
	n.cluster.eventually("a drive fault", func() bool { return errors.Is(n.failure(), ErrDiskFault) })
	n.unplugged.Store(false)
}
