package chunkstore

import (
	"sync"
	"sync/atomic"
	"time"
)

// Chunks are appended to files called segments. Compaction copies the remaining chunks out of segments whose data
// has mostly been deleted, so that those files can be deleted too. It works in rounds, each of which compacts a
// limited number of segments. This file decides when a round runs. See "Compaction" in DESIGN.md.

const (
	// compactDelay is how long compaction waits after a delete, because more are likely to follow.
	compactDelay = 5 * time.Second
	// compactInterval replaces compactDelay on file systems where a delete already frees the chunk's space, by
	// punching a hole in the file. It is also the delay after a round that left work unfinished.
	//
	// On file systems where holes do not free space, rounds repeat at this interval even without deletes. The
	// threshold for compacting a segment falls as the drive fills up, so new writes alone can create work.
	compactInterval = time.Minute
	// scanRest limits the CPU cost of compaction. A round may scan the drive's in-memory index of chunks, and the
	// next round then waits at least scanRest times as long as that scan took.
	scanRest = 10
)

// compactor schedules compaction. It runs one round at a time in the background.
type compactor struct {
	running chan struct{} // semaphore that holds a value while a round runs

	reading atomic.Bool  // a client has read from the drive since a round last checked whether to pause for clients
	written atomic.Int64 // number of 4 KiB units that clients have appended
	freed   atomic.Bool  // set when data is deleted; the file system may still count that data's space as used

	mu      sync.Mutex
	started bool
	timer   *time.Timer // nil unless a round is scheduled
	due     time.Time
	rested  time.Time // earliest time at which the next background round may start; see scanRest

	// The following fields may be used only while the semaphore `running` is held.
	stale       []extent      // old locations of moved chunks, where no hole has been punched yet
	loss        int64         // bytes of free space that compaction has consumed and not regained; see round.checkGain
	pause       time.Duration // length of the last suspension that such a loss caused; reset to 0 once compaction frees space again
	pausedUntil time.Time
}

// segmentCompaction is the compaction state of one segment. It is guarded by Disk.mu.
type segmentCompaction struct {
	dead    int64     // 4 KiB units that were deleted since the drive was opened
	outside int64     // 4 KiB units in other segments that compacting this segment must also rewrite; see copyUnits
	retry   time.Time // if a chunk could not be moved, the time of the next attempt; otherwise zero
}

// startCompaction enables compaction and schedules the first round. It is called once the drive is ready for
// writes.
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

// stopCompaction cancels the scheduled round and waits for a round in progress. The caller must have cancelled
// d.closing.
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

// compactSoon schedules a round. It is called when a segment may have become worth compacting.
func (d *Disk) compactSoon() {
	if d.can.holesFree {
		d.compactIn(compactInterval)
	} else {
		d.compactIn(compactDelay)
	}
}

// compactIn schedules a round after delay, unless a round is already scheduled earlier.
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
	if resting { // the previous round moved c.rested forward after this round was scheduled, so reschedule for c.rested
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

// Settle immediately runs the store's background work, such as compaction and freeing the space of deleted chunks,
// and waits for it to finish.
func (d *Disk) Settle() { d.compactNow(false) }

// Compact is like Settle, but compacts as aggressively as it would on a full drive.
func (d *Disk) Compact() { d.compactNow(true) }

func (d *Disk) compactNow(asIfFull bool) {
	d.compactor.running <- struct{}{}
	defer func() { <-d.compactor.running }()
	for again := true; again; {
		d.taskQueue.wait()
		r := round{disk: d, asIfFull: asIfFull}
		r.run()
		again = r.progress
	}
	d.taskQueue.wait()
}

// noteRead tells compaction that a client is reading.
func (c *compactor) noteRead() {
	if !c.reading.Load() {
		c.reading.Store(true)
	}
}
