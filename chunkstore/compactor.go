package chunkstore

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// compactDelay is how long compaction waits after a delete, because more are likely to follow.
	compactDelay = 5 * time.Second
	// compactInterval is that delay where holes free the space. It is also how often a drive is
	// checked whose free space may fall, or whose compaction is unfinished.
	compactInterval = time.Minute
	// scanRest is how many times as long as a scan of the index the rest after it lasts.
	scanRest = 10
)

// compactor runs rounds of compaction in the background, one at a time.
type compactor struct {
	running chan struct{} // has a value during a round

	reading atomic.Bool  // a client has read since compaction last looked
	written atomic.Int64 // units that clients have appended
	freed   atomic.Bool  // something was deleted that the file system may still count as used

	mu      sync.Mutex
	started bool
	timer   *time.Timer // nil unless a round is scheduled
	due     time.Time
	rested  time.Time // no round is scheduled before

	// Guarded by running.
	stale       []extent // old places of moved chunks, not punched yet
	loss        int64    // see checkGain
	pause       time.Duration
	pausedUntil time.Time
}

// segmentCompaction is what compaction knows about a segment. It is guarded by Disk.mu.
type segmentCompaction struct {
	dead    int64     // units that were deleted since the drive was opened
	outside int64     // units of the records elsewhere that have pieces here, when they were last counted
	retry   time.Time // set if a chunk could not be moved
}

// startCompaction is called once the drive is ready for writes.
func (d *Disk) startCompaction() {
	var units int64
	d.mu.RLock()
	for _, s := range d.segments {
		units += s.bodyUnits()
	}
	d.mu.RUnlock()
	d.totalUnits.Store(units)
	d.compactor.mu.Lock()
	d.compactor.started = true
	d.compactor.mu.Unlock()
	d.compactSoon()
}

// stopCompaction waits for a round in progress. The caller has cancelled d.closing.
func (d *Disk) stopCompaction() {
	c := &d.compactor
	c.mu.Lock()
	if c.timer != nil {
		c.timer.Stop()
	}
	c.mu.Unlock()
	c.running <- struct{}{}
	<-c.running
}

// compactSoon schedules a round, because a segment may have become sparse.
func (d *Disk) compactSoon() {
	if d.can.holesFree {
		d.compactIn(compactInterval)
	} else {
		d.compactIn(compactDelay)
	}
}

// compactIn schedules a round, unless one is due earlier.
func (d *Disk) compactIn(delay time.Duration) {
	c := &d.compactor
	c.mu.Lock()
	defer c.mu.Unlock()
	delay = max(delay, time.Until(c.rested))
	due := time.Now().Add(delay)
	if !c.started || d.closing.Err() != nil || c.timer != nil && (!due.Before(c.due) || !c.timer.Stop()) {
		return
	}
	c.due, c.timer = due, time.AfterFunc(delay, d.compactInBackground)
}

func (d *Disk) compactInBackground() {
	c := &d.compactor
	c.running <- struct{}{}
	defer func() { <-c.running }()
	c.mu.Lock()
	c.timer = nil
	resting := time.Now().Before(c.rested)
	c.mu.Unlock()
	if resting { // it was scheduled during the previous round
		d.compactIn(0)
		return
	}
	r := round{disk: d, yields: true}
	r.run()
	c.mu.Lock()
	c.rested = time.Now().Add(scanRest * r.scanTime)
	c.mu.Unlock()
	switch {
	case d.Fenced() != nil:
	case r.progress:
		d.compactIn(compactDelay)
	case r.unfinished || !d.can.holesFree:
		d.compactIn(compactInterval)
	}
}

// Settle does the background work now and waits for it, such as freeing the space of deleted chunks.
func (d *Disk) Settle() { d.compactNow(false) }

// Compact is like Settle, but compacts as much as on a full drive.
func (d *Disk) Compact() { d.compactNow(true) }

func (d *Disk) compactNow(asIfFull bool) {
	d.compactor.running <- struct{}{}
	defer func() { <-d.compactor.running }()
	for again := true; again; {
		d.keeper.wait()
		r := round{disk: d, asIfFull: asIfFull}
		r.run()
		again = r.progress
	}
	d.keeper.wait()
}

// noteRead tells compaction that a client is reading.
func (c *compactor) noteRead() {
	if !c.reading.Load() {
		c.reading.Store(true)
	}
}
