package chunkstore

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are appended to files called segments. On most file systems, deleting a chunk frees its space by punching
// a hole in the segment. On other file systems, only compaction frees space: it moves the live (undeleted) chunks
// out of a segment, and deletes the file. Lengths are in units of 4 KiB.

const (
	// retryDamaged is how long compaction skips a segment after one of its chunks could not be moved.
	retryDamaged = time.Hour
	// workSlice is how long compaction works before it checks whether clients are using the drive.
	workSlice = 100 * time.Millisecond
	// maxYield limits how long compaction pauses at a time to let clients use the drive.
	maxYield = 10 * time.Second
	// gainTime is how long checkGain waits for the file system to free the space of a deleted segment.
	gainTime = 40 * time.Second
	// maxPause limits how long checkGain suspends compaction.
	maxPause = 6 * time.Hour
)

var errNoGain = errors.New("the file system does not free deleted segments; delete old snapshots of it, if there are any")

// round is one pass of compaction. It picks the segments with the most deleted data and moves their live chunks
// elsewhere, so that the files can be deleted. See "Compaction" in DESIGN.md.
type round struct {
	disk     *Disk
	yields   bool    // the round pauses while clients use the drive
	asIfFull bool    // compact as aggressively as on a full drive
	shrinks  float64 // if set, it replaces the share, and the round ends once the files are short enough; see Shrink

	share   float64                     // a segment is compacted if at least this fraction of it is unused; see deadShare
	left    []candidate                 // segments still to compact, starting with the current one
	found   map[uint32][]layout.ChunkID // by segment number, the chunks with data in that segment; nil until scanIndex runs
	mover   *mover
	resumed time.Time // when the round started or yield last checked for client activity
	written int64     // the value of compactor.written (total units written by clients) when yield last checked it

	progress   bool // the round emptied a segment, or stopped appends to a segment so that the next round can compact it
	unfinished bool // work remains for a later round
	scanTime   time.Duration
}

// run runs the round. The caller holds compactor.running.
func (r *round) run() {
	d := r.disk
	if d.closing.Err() != nil || d.Fenced() != nil || d.Missing() != nil {
		return
	}
	err := r.compactAll()
	d.punchStale()
	if !d.pruneChecked.Load() {
		err = errors.Join(err, d.tombstoneBatches.add(nil))
	}
	r.unfinished = r.unfinished || err != nil || len(d.compactor.stale) > 0
	if err != nil {
		r.progress = false
		if d.closing.Err() == nil {
			d.log.Warn("cannot compact the drive; will retry", "dir", d.cfg.Dir, "err", err)
		}
	}
}

func (r *round) compactAll() error {
	d := r.disk
	space, err := r.space()
	if err != nil {
		return err
	}
	if err := d.keepSpare(space); err != nil {
		d.log.Warn("cannot write the spare file", "dir", d.cfg.Dir, "err", err)
	}
	if time.Now().Before(d.compactor.pausedUntil) {
		return nil
	}
	if !d.can.holesFree {
		for _, l := range []*lane{&d.short, &d.long, &d.moves} {
			r.progress = l.retireIfSparse(r.share) || r.progress
		}
	}
	r.resumed, r.written = time.Now(), d.compactor.written.Load()
	for r.left, r.unfinished = d.candidates(r.share); len(r.left) > 0; r.left = r.left[1:] {
		if r.shrinks > 0 && !d.isTooLong() {
			break
		}
		if err := r.compact(r.left[0]); err != nil {
			return err
		}
	}
	return nil
}

// urgent reports whether the drive is short of free space, and only compaction can free more. round.space sets
// r.share below maxShare only in that case.
func (r *round) urgent() bool { return r.share < maxShare && r.shrinks == 0 }

// space returns the file system's free space, and sets r.share from it: the less space is free, the lower the
// share. A copy-on-write file system frees deleted data only after a delay. If such a file system is nearly full,
// this method asks it to free that data immediately, and then measures the free space again.
func (r *round) space() (vfs.Space, error) {
	d := r.disk
	space, err := d.fs.Space(d.cfg.Dir)
	if r.share = d.deadShare(space); r.asIfFull && !d.can.holesFree {
		r.share = minShare
	}
	r.share = cmp.Or(r.shrinks, r.share)
	if err != nil || !r.urgent() || !d.can.copyOnWrite || !d.compactor.freed.Swap(false) {
		return space, err
	}
	vfs.ApplyFrees(d.fs, d.cfg.Dir)
	return d.fs.Space(d.cfg.Dir)
}

// fits reports whether there is enough free space to copy the given number of 4 KiB units.
//
// The reserve (DiskConfig.ReserveBytes) is free space that new chunks may not use. Compaction may use it only on
// file systems where punching holes does not free space, and for Shrink. Even then, it leaves some space free, for two
// reasons. The registry and deletes need space too. And if a sync fails for lack of space, the drive permanently
// stops accepting writes.
func (r *round) fits(units int64, space vfs.Space) bool {
	d := r.disk
	keep := max(min(space.Free, d.reserve())/4, minSegmentBytes/4)
	switch {
	case d.can.holesFree && r.shrinks == 0:
		keep = max(keep, d.reserve())
	case d.compactor.pause > 0:
		keep = max(keep, d.reserve()/4)
	}
	return space.Free-units*unitSize >= keep
}

// compact moves the chunks out of a segment. The segment is deleted when its last chunk has been moved.
func (r *round) compact(c candidate) error {
	d := r.disk
	before, err := r.space()
	if err != nil {
		return err
	}
	written := d.compactor.written.Load()
	if !r.worthwhile(c, before) {
		return nil
	}
	ids, err := r.chunksIn(c.segment)
	if err != nil || !r.worthwhile(c, before) { // check again, because chunksIn has updated the estimate of how much must be copied
		return err
	}
	if r.mover == nil {
		r.mover = newMover(d, r.yield)
	}
	d.mu.RLock()
	retried := !c.compaction.retry.IsZero()
	d.mu.RUnlock()
	stuck, err := r.mover.empty(c.segment, ids, retried)
	d.punchStale()
	d.mu.Lock()
	if stuck {
		c.compaction.retry = time.Now().Add(retryDamaged)
	}
	emptied := c.live == 0
	d.mu.Unlock()
	r.progress, r.unfinished = r.progress || emptied, r.unfinished || !emptied
	if err != nil || !emptied || !r.urgent() {
		return err
	}
	return r.checkGain(before, written)
}

// worthwhile reports whether a candidate still needs compaction and there is enough free space to copy its chunks.
func (r *round) worthwhile(c candidate, space vfs.Space) bool {
	d := r.disk
	d.mu.RLock()
	due, units := c.live > 0 && (c.merge || c.sparse(r.share)), c.copyUnits()
	d.mu.RUnlock()
	if due && !r.fits(units, space) {
		r.unfinished = true
		return false
	}
	return due
}

// checkGain suspends compaction if compaction has been consuming space instead of freeing it. That happens while
// file system snapshots retain the deleted segments, and continuing would fill the drive with copies.
//
// checkGain is called after a segment has been compacted. Its arguments are the free space and the value of
// compactor.written, both from just before that segment was compacted.
func (r *round) checkGain(before vfs.Space, written int64) error {
	d, c := r.disk, &r.disk.compactor
	for end := time.Now().Add(gainTime); ; {
		after, err := r.space()
		if err != nil {
			return err
		}
		gain := after.Free - before.Free + (c.written.Load()-written)*unitSize
		if loss := max(0, c.loss-gain); loss <= int64(d.segmentUnits)*unitSize/2 {
			if c.loss = loss; gain > 0 {
				c.pause = 0
			}
			return nil
		}
		if time.Now().After(end) {
			break
		}
		if err := tick.Sleep(d.closing, time.Second); err != nil {
			return err
		}
	}
	c.loss = 0
	c.pause = tick.Backoff{First: compactInterval, Max: maxPause}.Next(c.pause)
	c.pausedUntil = time.Now().Add(c.pause)
	return errNoGain
}

// yield pauses if clients have used the drive since yield last checked. The pauses limit compaction to 50% of the
// time on a drive that is fast or short of space, and to 20% on any other drive. The caller must not hold the lock
// on any chunk (see Disk.claimed), because a delete of that chunk would have to wait until the pause ends.
func (r *round) yield() error {
	d, c := r.disk, &r.disk.compactor
	worked := time.Since(r.resumed)
	if !r.yields || worked < workSlice {
		return d.closing.Err()
	}
	var pause time.Duration
	if written := c.written.Load(); c.reading.Swap(false) || written != r.written {
		r.written, pause = written, worked
		if d.medium.get() != vfs.Fast && !r.urgent() {
			pause *= 4
		}
	}
	err := tick.Sleep(d.closing, min(pause, maxYield))
	r.resumed = time.Now()
	return err
}

// punchStale punches holes at the old positions of moved chunks, in segments that still exist. It leaves segments
// with open readers for a later call, because those readers may still use the old positions.
func (d *Disk) punchStale() {
	var unused []extent
	d.mu.RLock()
	d.compactor.stale = slices.DeleteFunc(d.compactor.stale, func(x extent) bool {
		s := d.segments[x.segment]
		if s != nil && d.can.punch && s.inUse() {
			return false
		}
		unused = append(unused, x)
		return true
	})
	d.mu.RUnlock()
	d.punchExtents(unused)
}
