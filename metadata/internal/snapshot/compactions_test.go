package snapshot

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// fakeDB is a pebble.DBForCompaction. allowed is its limit on concurrent compactions, and left is the number of
// waiting compactions. begun receives each compaction that is scheduled.
type fakeDB struct {
	allowed, left atomic.Int32
	begun         chan pebble.CompactionGrantHandle
}

func (w *fakeDB) GetAllowedWithoutPermission() int { return int(w.allowed.Load()) }
func (w *fakeDB) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	return w.left.Load() > 0, pebble.WaitingCompaction{}
}

func (w *fakeDB) Schedule(h pebble.CompactionGrantHandle) bool {
	w.left.Add(-1)
	w.begun <- h
	return true
}

// A waiting compaction starts when another compaction ends, or when the concurrency limit is raised.
func TestCompactionsThatWaitBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := &compactionGate{}, &fakeDB{begun: make(chan pebble.CompactionGrantHandle, 3)}
		s.Register(1, db)
		db.allowed.Store(1)
		s.open()
		ok, first := s.TrySchedule()
		if !ok {
			t.Fatal("the first compaction may not begin")
		}
		if ok, _ := s.TrySchedule(); ok {
			t.Fatal("a second one may begin")
		}
		db.left.Store(3)
		first.Done()
		second := <-db.begun
		time.Sleep(time.Second)
		if len(db.begun) > 0 {
			t.Error("more began than are allowed")
		}
		db.allowed.Store(2)
		s.UpdateGetAllowedWithoutPermission()
		<-db.begun
		second.Done()
		<-db.begun
		s.Unregister()
		db.left.Store(1)
		second.Done()
		if len(db.begun) > 0 {
			t.Error("a compaction began after Unregister")
		}
	})
}

func TestNoCompactionBeginsBeforeTheDatabaseIsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := &compactionGate{}, &fakeDB{begun: make(chan pebble.CompactionGrantHandle, 1)}
		s.Register(1, db)
		db.allowed.Store(1)
		db.left.Store(1)
		s.UpdateGetAllowedWithoutPermission()
		ok, _ := s.TrySchedule()
		time.Sleep(time.Second)
		if ok || len(db.begun) > 0 {
			t.Fatal("a compaction began before open")
		}
		s.open()
		<-db.begun
		s.Unregister()
	})
}
