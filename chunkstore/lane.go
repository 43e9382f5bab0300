package chunkstore

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are appended to files called segments, in which offsets and lengths are counted in units of 4 KiB. A
// chunk consists of any number of pieces (groups of eight blocks) and one record (its last blocks and its header).
// A chunk is short if it has no pieces, and long otherwise. Data is live while a committed, undeleted chunk uses
// it. A segment that has stopped growing is sealed: it gets a final footer, which lists its records. See "Writing"
// in DESIGN.md.

// lane appends to one growing segment, and starts a new segment when that one is full. A store has three lanes.
// Short and long chunks use separate lanes, so that the sync of a short chunk does not wait for the data of long
// ones. Compaction, which moves chunks out of mostly empty segments, uses the third. Concurrent commits to a lane
// form a batch that shares one sync (see commit.go).
type lane struct {
	disk     *Disk
	commits  batcher[*record]
	unsynced atomic.Int64              // units of pieces written since the last sync
	writers  atomic.Int32              // number of open writers whose chunks have at least one piece
	turn     sync.Mutex                // gives one writer at a time access to a slow drive; see takeTurn
	depth    queueDepth                // limits the concurrent writes of pieces, which take no turns on a fast drive
	turned   atomic.Pointer[time.Time] // when a writer last finished a turn, a piece or a spill; read by diskWriter.QueueMoved
	// when a batch last had several records, or was committed while the lane had several open writers; guarded by
	// commits.running
	shared time.Time
	// counts the batches for which commit.gather considered waiting for more records; see measureEvery; guarded by
	// commits.running
	gathers int

	writeLimit atomic.Int64 // the most bytes for one call, or 0 before the first; see writeRun

	mu      sync.Mutex // guards the fields below
	segment *segment   // the growing segment; nil until reserve needs one
	drained time.Time  // when the drive is expected to have flushed the lane's writes so far from its cache; see backlog

	written      int64 // units written since the last call of takeWritten
	writtenSince time.Time
}

// record is the record of a chunk that is about to be committed.
type record struct {
	header
	label []byte
	// body is the writer of the chunk's pieces. It no longer writes on its own (see pieceWriter.stop). The commit
	// writes any pieces that body still holds in memory, together with the record.
	body *pieceWriter
	// buf holds the record's bytes; its length is a multiple of 4 KiB. The metadata that follows the chunk's last
	// blocks is filled in once the record's position in a segment is known.
	buf    []byte
	moving bool // the record supersedes an existing record of the same chunk
	// set by publish: the sealed segments that have no live data left after the superseded record is removed
	emptied []*segment
	at      place
}

// takeTurn waits for exclusive access to the lane on a slow drive, so that writes reach the drive in the order of
// their offsets and need no seeks. It returns a function that ends the turn. On a fast drive it does nothing.
func (l *lane) takeTurn() (end func()) {
	if l.disk.medium.get() == vfs.Fast {
		return func() {}
	}
	l.turn.Lock()
	return func() {
		l.turned.Store(new(time.Now()))
		l.turn.Unlock()
	}
}

// reserve reserves units at the end of the lane's segment, starting a new segment if they do not fit. It returns
// the segment and the first reserved unit. The caller gets a reference to the segment, and must drop it with
// Disk.release.
func (l *lane) reserve(units uint32) (*segment, uint32, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.segment; s != nil && s.next+units > l.disk.segmentUnits {
		l.segment = nil
		l.disk.release(s)
	}
	if l.segment == nil {
		s, err := l.disk.addSegment()
		if err != nil {
			return nil, 0, l.disk.writeError(err)
		}
		s.users.Store(1)
		l.segment = s
	}
	s, unit := l.segment, l.segment.next
	return s, unit, l.take(units)
}

// take reserves units at the end of the lane's segment, and adds a reference to the segment. The caller holds
// l.mu.
func (l *lane) take(units uint32) error {
	s := l.segment
	if err := l.disk.allocate(s, s.next+units); err != nil {
		return l.disk.writeError(err)
	}
	l.disk.free.bytes.Add(-int64(units) * unitSize) // adjust the cached free space, so that it stays accurate until the file system is queried again
	l.disk.totalUnits.Add(int64(units))
	if l != &l.disk.moves {
		l.disk.compactor.written.Add(int64(units))
	}
	s.next += units
	s.users.Add(1)
	return nil
}

// Segments are preallocated in steps. The size of a step is the store's total live data or the space already
// preallocated in the segment, whichever is larger, but at least minAhead and at most maxAhead units. An empty
// store therefore uses little space, and a store with much data needs few steps. A step is also at most
// 1/aheadShare of the drive's capacity, so that on a small drive it does not consume the reserved free space
// (DiskConfig.ReserveBytes).
const (
	minAhead   = 1 << 20 / unitSize
	maxAhead   = 16 << 20 / unitSize
	aheadShare = 1024
)

// allocate preallocates space in s up to at least the offset `end`, in units. It does nothing on file systems
// where preallocation does not help.
func (d *Disk) allocate(s *segment, end uint32) error {
	if !d.can.allocate || end <= s.allocated {
		return nil
	}
	d.mu.RLock()
	ahead := uint32(min(max(d.liveUnits, int64(s.allocated), minAhead), maxAhead))
	d.mu.RUnlock()
	if capacity := d.free.capacity.Load(); capacity > 0 {
		ahead = uint32(min(int64(ahead), capacity/aheadShare/unitSize))
	}
	to := min(max(end, s.allocated+ahead), max(end, d.segmentUnits))
	if err := s.writer.Allocate(int64(s.allocated)*unitSize, int64(to)*unitSize); err != nil {
		return err
	}
	s.allocated = to
	return nil
}

// interimUnits is the distance between interim footers. An interim footer is written into a growing segment, and
// lists the records since the previous interim footer. After a crash, only the data after the newest interim
// footer has to be scanned.
const interimUnits = 16 << 20 / unitSize

// interim reserves space for an interim footer in the lane's segment, and returns the footer for the caller to
// write. It returns nil if no footer is due. The footer lists only records that earlier batches have committed, so
// they are already durable.
func (l *lane) interim() (*run, error) {
	d := l.disk
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.segment
	if s == nil || s.next-s.interimEnd < min(interimUnits, d.segmentUnits/16) {
		return nil, nil
	}
	d.mu.RLock()
	records := len(s.records)
	chunks := d.chunksOf(s, s.records[s.interimRecords:])
	d.mu.RUnlock()
	unit, units := s.next, indexUnits(chunks)
	if unit+units > d.segmentUnits {
		return nil, nil // the segment is full and will get its final footer soon
	}
	if err := l.take(units); err != nil {
		return nil, err
	}
	footer := encodeInterim(chunks, s.segmentHeader, s.interimEnd, unit)
	s.interimEnd, s.interimRecords = s.next, records
	return &run{segment: s, unit: unit, end: s.next, buffers: [][]byte{footer}}, nil
}

// close drops the lane's reference to its segment. The segment is sealed once its writers have dropped their
// references too.
func (l *lane) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.segment != nil {
		l.disk.release(l.segment)
		l.segment = nil
	}
}

// earlySyncUnits is how many units of pieces may be written to a lane since its last sync before syncEarly starts
// another.
const earlySyncUnits = 16 << 20 / unitSize

// loneSyncUnits is used instead of earlySyncUnits if the lane has only one writer. It is lower, so that less data
// is left for the commit to sync. That matters most with a single upload, because the node is then idle while the
// commit waits for its sync.
const loneSyncUnits = 2 << 20 / unitSize

// syncEarly counts a piece that was written to s, and starts a background sync if enough unsynced data has
// accumulated. The drive then flushes its write cache while the upload is still being received and hashed. Without
// early syncs, the whole flush would happen during the commit, while the CPU is idle.
//
// The background sync is added to the WaitGroup syncs. The caller must keep its reference to s until it has waited
// for that WaitGroup.
func (l *lane) syncEarly(s *segment, syncs *sync.WaitGroup) {
	if l.disk.medium.get() != vfs.Fast {
		return // an early sync does not pay on a slow drive: its write cache is small, and each sync costs seeks
	}
	due := int64(earlySyncUnits)
	if l.writers.Load() == 1 {
		due = loneSyncUnits
	}
	// The kernel reports a write error to only one sync. If a commit's sync ran concurrently with the early sync,
	// the early sync could get the error, and the commit would report success for lost data. So the early sync
	// holds l.commits.running, which blocks commits. If it fails, it stops all writes to the drive before it
	// releases the lock, and the next commit fails too.
	if l.unsynced.Add(pieceUnits) < due || !l.commits.running.TryLock() {
		return
	}
	l.unsynced.Store(0)
	syncs.Go(func() {
		defer l.commits.running.Unlock()
		// the commit reports any error: a failed sync stops all writes to the drive, and other errors occur again
		// in the commit's own syncAll
		_ = l.disk.syncAll([]*segment{s})
	})
}

// syncAll syncs growing segments, and fences the store (stops its writes) if a sync fails. All syncs
// of new chunk data must go through syncAll. It refuses to sync once the store is fenced, because after a failed
// sync a later one can succeed although data was lost.
func (d *Disk) syncAll(segments []*segment) error {
	for _, s := range segments {
		if err := d.Fenced(); err != nil {
			return err
		}
		began := time.Now()
		err := s.writer.Sync()
		d.observe("sync", began)
		if err != nil {
			return d.raiseFence(err)
		}
		if d.medium.noteSync(time.Since(began)) {
			d.log.Info("the sync time of a drive has changed", "dir", d.cfg.Dir, "medium", d.medium.get())
		}
	}
	return d.checkNames(segments)
}

// checkNames verifies that the segments can still be found by name. If the store's directory was removed or
// unmounted, writes to open files still succeed, but the data would be missing after a restart.
func (d *Disk) checkNames(segments []*segment) error {
	for _, s := range segments {
		if _, err := d.fs.Stat(s.path); err != nil {
			return errors.Join(ErrUnavailable, err)
		}
	}
	return nil
}

// publish adds the records in runs to the in-memory index, which makes their chunks visible to readers. A run is a
// series of writes to adjacent positions in one segment. The records must already be durable.
func (d *Disk) publish(runs []*run) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, run := range runs {
		for _, r := range run.records {
			e := entry{r.header, r.at}
			if r.moving {
				r.emptied = d.unpublish(r.id)
			}
			run.segment.records = append(run.segment.records, r.id)
			d.index.put(e, r.body.table)
			d.count(e, r.body.table, 1)
		}
	}
}

// count adds the units of a chunk to the live counts of its segments, or subtracts them if sign is -1. e describes
// the chunk's record, and table has the positions of its pieces. count returns the sealed segments that are left
// without live data. The caller holds d.mu.
func (d *Disk) count(e entry, table []place, sign int64) (emptied []*segment) {
	add := func(number uint32, units int64) {
		s := d.segments[number]
		if s == nil {
			return // the segment's file is missing or unusable; reads from it report ErrCorrupt
		}
		s.live += sign * units
		d.liveUnits += sign * units
		if s.live == 0 && s.sealed {
			emptied = append(emptied, s)
		}
	}
	add(e.at.segment, int64(e.units()))
	for _, p := range table {
		add(p.segment, pieceUnits)
	}
	return emptied
}

// unpublish removes a chunk from the index, and returns the sealed segments that are left without live data. The
// caller holds d.mu.
func (d *Disk) unpublish(id layout.ChunkID) (emptied []*segment) {
	e, found := d.index.find(id)
	if !found {
		return nil
	}
	emptied = d.count(e, d.index.table(e), -1)
	d.index.remove(id)
	return emptied
}
