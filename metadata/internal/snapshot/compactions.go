package snapshot

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// compactionGate is a pebble.CompactionScheduler that starts no compaction until its open method is called. After
// that, it runs as many concurrent compactions as the database allows. It replaces Pebble's default scheduler,
// which starts compactions during pebble.Open. Those compactions panic if Open then fails, as it does on a full
// disk.
type compactionGate struct {
	db      pebble.DBForCompaction
	isOpen  atomic.Bool
	running atomic.Int64

	// granting serializes grant and Unregister. grant locks granting first, and then calls methods that lock the
	// database's mutex. TrySchedule must not lock granting. Pebble calls TrySchedule with the database's mutex
	// held, so the two mutexes would be locked in the opposite order, which could deadlock.
	granting sync.Mutex
}

// open lets compactions start. Call it after pebble.Open has succeeded.
func (g *compactionGate) open() {
	g.isOpen.Store(true)
	g.grant()
}

func (g *compactionGate) allowsMore() bool {
	return g.isOpen.Load() && g.running.Load() < int64(g.db.GetAllowedWithoutPermission())
}

// grant starts as many waiting compactions as are allowed. No timer is needed to start the compactions that are
// left waiting. After open has been called, a compaction has to wait only if other compactions are running, and
// Done calls grant whenever one of those finishes.
func (g *compactionGate) grant() {
	g.granting.Lock()
	defer g.granting.Unlock()
	for g.allowsMore() {
		if waiting, _ := g.db.GetWaitingCompaction(); !waiting || !g.db.Schedule(g) {
			return
		}
		g.running.Add(1)
	}
}

// Register implements pebble.CompactionScheduler.
func (g *compactionGate) Register(_ int, db pebble.DBForCompaction) { g.db = db }

// Unregister implements pebble.CompactionScheduler.
func (g *compactionGate) Unregister() {
	g.granting.Lock()
	defer g.granting.Unlock()
	g.isOpen.Store(false)
}

// TrySchedule implements pebble.CompactionScheduler.
func (g *compactionGate) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if !g.allowsMore() {
		return false, nil
	}
	g.running.Add(1)
	return true, g
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler. Pebble calls it when the number of
// allowed compactions may have increased. Pebble holds the database's mutex during the call, and grant needs that
// mutex, so grant runs in a separate goroutine.
func (g *compactionGate) UpdateGetAllowedWithoutPermission() {
	if g.running.Load() > 0 && g.allowsMore() {
		go g.grant()
	}
}

// Done implements pebble.CompactionGrantHandle.
func (g *compactionGate) Done() {
	g.running.Add(-1)
	g.grant()
}

// Started implements pebble.CompactionGrantHandle.
func (*compactionGate) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle.
func (*compactionGate) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle.
func (*compactionGate) CumulativeStats(pebble.CompactionGrantHandleStats) {}
