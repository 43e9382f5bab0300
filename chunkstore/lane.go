package chunkstore

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// lane appends to one growing segment. A store has two for clients, so that the batches of
// short chunks do not wait for the data of long ones, and one for compaction.
type lane struct {
	disk     *Disk
	commits  batcher[*record]
	unsynced atomic.Int64              // units of pieces since the last sync
	writers  atomic.Int32              // of unfinished chunks that have pieces
	turn     sync.Mutex                // see takeTurn
	turned   atomic.Pointer[time.Time] // when the last turn ended
	shared   time.Time                 // when a commit last met another writer; guarded by commits.running
	gathers  int                       // batches that could have stayed open; guarded likewise

	mu      sync.Mutex // guards reservations
	segment *segment   // nil until the first
	drained time.Time  // see backlog

	written      int64 // see takeWritten
	writtenSince time.Time
}

// record is a chunk about to be committed.
type record struct {
	header
	label   []byte
	body    *pieceWriter // stopped; its held pieces are written with the record
	buf     []byte       // the record, but for its tail; whole units
	moving  bool         // the chunk lies elsewhere so far
	emptied []*segment   // by the move
	at      place
}

// takeTurn lets one writer at a time append to a slow drive, so that the data arrives in the
// order of its positions. It returns the function that ends the turn.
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

// reserve finds room for so many units at the end of a lane's segment, or
// begins another. The caller has a use of the segment until release.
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

// take takes room at the end of the lane's segment, and a use of it. The caller
// holds l.mu.
func (l *lane) take(units uint32) error {
	s := l.segment
	if err := l.disk.allocate(s, s.next+units); err != nil {
		return l.disk.writeError(err)
	}
	l.disk.free.bytes.Add(-int64(units) * unitSize) // until the file system is asked again
	l.disk.totalUnits.Add(int64(units))
	if l != &l.disk.moves {
		l.disk.compactor.written.Add(int64(units))
	}
	s.next += units
	s.users.Add(1)
	return nil
}

// Room is taken from the drive ahead of what is written: as much as the store or the
// segment has already, within these bounds. An empty store takes little, and one in
// use has few steps. On a small drive, a step is at most 1/aheadShare of it, so that it does not take the
// space that is kept free.
const (
	minAhead   = 1 << 20 / unitSize
	maxAhead   = 16 << 20 / unitSize
	aheadShare = 1024
)

// allocate makes sure that a segment has room up to a unit, where that pays.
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

// interimUnits is after how much a growing segment gets another interim footer: what
// came later is read when the store opens after a crash.
const interimUnits = 16 << 20 / unitSize

// interim returns an interim footer of the lane's segment, if it is time for one. It
// tells of the records of earlier batches, which are durable.
func (l *lane) interim() (*run, error) {
	d := l.disk
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.segment
	if s == nil || s.next-s.told < min(interimUnits, d.segmentUnits/16) {
		return nil, nil
	}
	d.mu.RLock()
	records := len(s.records)
	chunks := d.chunksOf(s, s.records[s.toldOf:])
	d.mu.RUnlock()
	unit, units := s.next, indexUnits(chunks)
	if unit+units > d.segmentUnits {
		return nil, nil // it is about to get its footer
	}
	if err := l.take(units); err != nil {
		return nil, err
	}
	footer := encodeInterim(chunks, s.segmentHeader, s.told, unit)
	s.told, s.toldOf = s.next, records
	return &run{segment: s, unit: unit, end: s.next, buffers: [][]byte{footer}}, nil
}

// close has the lane's segment sealed.
func (l *lane) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.segment != nil {
		l.disk.release(l.segment)
		l.segment = nil
	}
}

// earlySyncUnits is how much is written to a lane before it is synced even though nothing commits.
const earlySyncUnits = 16 << 20 / unitSize

// loneSyncUnits is that amount for a single writer, whose commit nothing else overlaps with.
const loneSyncUnits = 2 << 20 / unitSize

// syncEarly notes that a piece was written to a segment, and now and then starts a sync. A drive
// with a large write cache then empties it while the upload is being received and hashed, instead of
// during the commit, when the processors would wait. The caller keeps its use of the segment until
// syncs is done.
func (l *lane) syncEarly(s *segment, syncs *sync.WaitGroup) {
	if l.disk.medium.get() != vfs.Fast {
		return // its cache is small, and each sync costs seeks
	}
	due := int64(earlySyncUnits)
	if l.writers.Load() == 1 {
		due = loneSyncUnits
	}
	// The kernel reports a write error to only one sync. A commit's sync must therefore not run
	// beside this one, or it could succeed before this one has fenced the drive.
	if l.unsynced.Add(pieceUnits) < due || !l.commits.running.TryLock() {
		return
	}
	l.unsynced.Store(0)
	syncs.Go(func() {
		defer l.commits.running.Unlock()
		_ = l.disk.syncAll([]*segment{s}) // a failure fences the drive, or recurs at the commit
	})
}

// syncAll makes segments durable. It is the only way to do so: once the store
// is fenced nothing is tried any more, because a sync after a failed one
// proves nothing.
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

// checkNames makes sure that what was written can be found: a directory that
// was taken away goes on taking writes through open files.
func (d *Disk) checkNames(segments []*segment) error {
	for _, s := range segments {
		if _, err := d.fs.Stat(s.path); err != nil {
			return errors.Join(ErrUnavailable, err)
		}
	}
	return nil
}

// show makes durable records visible.
func (d *Disk) show(runs []*run) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, run := range runs {
		for _, r := range run.records {
			e := entry{r.header, r.at}
			if r.moving {
				r.emptied = d.hide(r.id)
			}
			run.segment.records = append(run.segment.records, r.id)
			d.index.put(e, r.body.table)
			d.count(e, r.body.table, 1)
		}
	}
}

// count adds the units of a chunk to its segments' live ones, or takes them
// away if sign is -1. It returns segments that have none left. The caller
// holds d.mu.
func (d *Disk) count(e entry, table []place, sign int64) (emptied []*segment) {
	add := func(number uint32, units int64) {
		s := d.segments[number]
		if s == nil {
			return // lost; what is read of it is corrupt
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

// hide takes a chunk out of the index and returns the segments that it leaves
// empty. The caller holds d.mu.
func (d *Disk) hide(id layout.ChunkID) (emptied []*segment) {
	e, found := d.index.find(id)
	if !found {
		return nil
	}
	emptied = d.count(e, d.index.table(e), -1)
	d.index.remove(id)
	return emptied
}
