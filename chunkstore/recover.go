package chunkstore

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/vfs"
)

// This file finds the chunks of a store when it is opened. See "Opening a drive" in DESIGN.md, and doc.go for the
// formats.
//
// Chunks are appended to files called segments, in which offsets and lengths are counted in units of 4 KiB. Each
// chunk has one record, which holds its last blocks and its header. Any earlier blocks are stored in groups of
// eight, called pieces. A record is deleted by adding a marker, called a tombstone, to the tombstones file. Data
// is live if it belongs to an undeleted chunk.
//
// A footer is a list of records. A growing segment gets an interim footer from time to time, which lists the
// records since the previous one. A segment that has stopped growing is sealed with a final footer, which lists
// all its records. A crash leaves the growing segments unsealed.
//
// A store is fenced if it refuses writes, usually because a sync has failed.

// recover rebuilds the in-memory index of chunks when a store is opened, and prepares the store for writes. It
// takes the records of each segment from the first of these sources that is valid: the index file (a saved copy of
// the index), the segment's final footer, or a search through the segment. It omits records that have a tombstone.
//
// Unless the store is fenced, recover syncs the unsealed segments, because they may hold chunks that were written
// but never synced. A chunk that has been visible to readers must not vanish in a later power loss.
func (d *Disk) recover() error {
	tombstones, err := summarizeTombstones(d.fs, d.cfg.Dir)
	if err != nil {
		return err
	}
	d.tombstoneFile.end = tombstones.end
	if tombstones.damaged > 0 && !tombstones.failures.any() {
		d.log.Error("deletion records are damaged; deleted chunks may reappear until garbage collection frees them", "count", tombstones.damaged)
	}
	for number := range tombstones.bySegment {
		d.lastSegment = max(d.lastSegment, number)
	}
	d.sequence.Store(tombstones.lastSequence)
	var found indexBuilder
	scans, err := d.scanSegments(&tombstones, &found)
	if err != nil {
		return err
	}
	whole, err := d.intactChunks(scans)
	if err != nil {
		return err
	}
	for _, c := range whole {
		found.add(c)
	}
	var superseded []tombstone
	d.index, superseded = found.finish()
	d.countAll(scans)
	d.keepUnread(scans, &tombstones)
	if d.unread.Load() != nil || len(d.unusable) > 0 {
		d.skipUnseenSequences()
	}
	if d.Fenced() != nil {
		return nil
	}
	return d.prepareForWrites(scans, &tombstones, superseded)
}

// countAll computes three things from the index: the highest sequence number of any record (records are numbered
// in the order of writing), the number of live units in each segment, and the offset at which the live data ends
// in each unsealed segment. The final footer of an unsealed segment will be written at that offset.
func (d *Disk) countAll(scans []*scan) {
	for _, s := range scans {
		if s.unsealed {
			// The final footer must not overwrite any interim footer. The interim footers are needed again if the
			// store crashes before the final footer is complete.
			s.segment.next = max(1, s.listed)
		}
		if s.failures.any() { // a new footer must not be written to the bad sector
			s.segment.next = max(s.segment.next, uint32(s.info.Size/unitSize))
		}
	}
	var last *segment
	add := func(p place, units uint32) {
		if last == nil || last.number != p.segment {
			if last = d.segments[p.segment]; last == nil {
				return // the segment's file is missing or unusable; reads from it report ErrCorrupt
			}
		}
		last.live += int64(units)
		d.liveUnits += int64(units)
		if !last.sealed {
			last.next = max(last.next, p.unit+units)
		}
	}
	sequence := d.sequence.Load()
	d.index.all(func(e entry, table []place) {
		sequence = max(sequence, e.sequence)
		add(e.at, e.units())
		for _, p := range table {
			add(p, pieceUnits)
		}
	})
	d.sequence.Store(sequence)
	for _, s := range scans {
		if !s.unsealed && !s.headerLost {
			s.segment.stamp = stampOf(s.info, s.segment.live)
		}
	}
}

// intactChunks reads the chunks that no footer lists, and returns those that pass verification. A chunk with wrong
// bytes was either interrupted by the crash, and so never acknowledged, or has been damaged since. It is treated as
// missing. If a chunk cannot be read, the segment of its record is unread.
func (d *Disk) intactChunks(scans []*scan) (whole []foundChunk, _ error) {
	for _, s := range scans {
		results := make([]error, len(s.unverified))
		err := forEachParallel(len(results), func(_, i int) error {
			results[i] = d.verify(&s.unverified[i])
			if errors.Is(results[i], ErrCorrupt) {
				return nil
			}
			return results[i]
		})
		if err != nil {
			return nil, err
		}
		for i, c := range s.unverified {
			switch err := s.failures.note(results[i]); {
			case err == nil:
				whole = append(whole, c)
			case !errors.Is(err, ErrUnreadable):
				d.log.Info("ignoring an incomplete chunk found at startup", "chunk", c.id, "err", err)
			}
		}
		s.unverified = nil
	}
	return whole, nil
}

// prepareForWrites syncs what recover has found, seals the unsealed segments, and starts the background work.
// superseded holds tombstones for old records of chunks that also have a newer record.
func (d *Disk) prepareForWrites(scans []*scan, tombstones *tombstoneSummary, superseded []tombstone) error {
	if err := d.removeUnfinishedIndex(); err != nil {
		d.log.Warn("cannot delete an unfinished index file", "dir", d.cfg.Dir, "err", err)
	}
	if err := d.probe(); err != nil {
		return d.openError(d.writeError(err))
	}
	if err := d.syncDir(d.segmentsDir()); err != nil {
		return d.openError(err)
	}
	for _, s := range scans {
		if !s.unsealed || d.Fenced() != nil {
			continue
		}
		// A file that cannot even be opened must not keep the drive from opening.
		optional := s.failures.any() && len(s.segment.records) == 0
		if err := d.syncSegment(s.segment); err != nil && (!optional || d.Fenced() != nil) {
			return d.openError(err)
		}
	}
	if tombstones.failures.any() {
		// The newer record may have a tombstone that was not read, and the older one would then be the only copy.
		d.deferTombstones(superseded...)
		superseded = nil
	}
	if err := d.openTombstones(tombstones, superseded); err != nil {
		return d.openError(d.writeOrSyncError(err))
	}
	if d.unread.Load() != nil {
		d.startCompaction()
		return nil
	}
	segments := make([]*segment, len(scans))
	for i, s := range scans {
		segments[i] = s.segment
	}
	d.cleanUp(segments)
	d.startCompaction()
	d.startIndexSaver()
	return nil
}

// cleanUp seals the segments that were found when the store was opened, and frees everything in them that the index
// does not reference. It must not be called while a file is unread.
func (d *Disk) cleanUp(segments []*segment) {
	for _, s := range segments {
		d.mu.Lock()
		s.kept = false
		due := !s.sealed || s.live == 0
		d.mu.Unlock()
		if due {
			d.seal(s)
		}
	}
	d.reclaim(segments)
}

// openTombstones opens the tombstones file for writing, appends the tombstones in `more`, and syncs the file. If
// the file was read completely and has at most maxRewritten tombstones, it is rewritten without damaged entries and
// without the tombstones of segments that no longer exist.
func (d *Disk) openTombstones(tombstones *tombstoneSummary, more []tombstone) error {
	if tombstones.count > maxRewritten || tombstones.failures.any() {
		if err := d.syncDir(d.cfg.Dir); err != nil { // if the previous process replaced the tombstones file by a rename, that rename may not be durable yet
			return err
		}
		return d.tombstoneFile.keep(tombstones.bySegment, more)
	}
	needed := slices.DeleteFunc(append(tombstones.list, more...), func(t tombstone) bool { return !d.exists(t.segment) })
	err := d.tombstoneFile.rewrite(needed)
	if vfs.IsFull(err) {
		// the drive is too full for a rewrite, so use the existing file; if there is none, return the error of the
		// rewrite
		if kept := d.tombstoneFile.keep(tombstones.bySegment, more); !errors.Is(kept, fs.ErrNotExist) {
			err = kept
		}
	}
	return err
}

// openError returns err, or nil if the store is fenced by now. A fenced store still opens, so that it can serve
// reads.
func (d *Disk) openError(err error) error {
	if d.Fenced() != nil {
		return nil
	}
	return err
}

func (d *Disk) syncSegment(s *segment) error {
	f, err := d.fs.OpenWrite(s.path)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Sync(); err != nil {
		return d.raiseFence(err)
	}
	return nil
}

// scan holds the state and the results of reading one segment while the store opens.
type scan struct {
	segment    *segment
	footers    []footerItems // the records listed by the final footer or, if the segment is unsealed, by its interim footers
	buffer     *[]byte       // buffer for the footer's body; reused from one segment to the next
	listed     uint32        // the unit at which the last interim footer ends
	info       vfs.Info      // size and modification time of the segment's file
	saved      bool          // the index file has the segment's records, so the segment is not read
	unsealed   bool          // the segment has no intact final footer
	unusable   bool          // the file has data, but no usable header
	headerLost bool          // the header is damaged, but the records could be read without it
	unverified []foundChunk  // records that no footer lists; only their headers have been verified
	failures   readFailures  // if there are any, the segment is unread: it may have more records than were found
}

// known yields the chunks that the footers list.
func (s *scan) known(yield func(foundChunk) bool) {
	for _, f := range s.footers {
		for c := range f.chunks {
			if !yield(c) {
				return
			}
		}
	}
}

// gather passes the chunks that the footers list to the index builder, and frees the memory of the footers. It
// skips deleted records (those in the set `dead`), and also removes such records from s.unverified.
func (s *scan) gather(dead deadSet, found *indexBuilder) {
	for c := range s.known {
		if dead.has(c.sequence) {
			continue
		}
		found.add(c)
		if s.unsealed {
			s.segment.records = append(s.segment.records, c.id)
		}
	}
	s.footers, s.buffer = nil, nil
	s.unverified = slices.DeleteFunc(s.unverified, func(c foundChunk) bool { return dead.has(c.sequence) })
	for _, c := range s.unverified {
		s.segment.records = append(s.segment.records, c.id)
	}
}

// scanSegments fills d.segments from the segment directory. It loads the index file, and then reads the segments
// that the index file does not cover, several in parallel. It passes the chunks that the index file and the
// footers list to the index builder.
func (d *Disk) scanSegments(tombstones *tombstoneSummary, found *indexBuilder) ([]*scan, error) {
	entries, err := d.fs.ReadDir(d.segmentsDir())
	if err != nil {
		return nil, err
	}
	var scans []*scan
	for _, e := range entries {
		if number, ok := parseSegmentName(e.Name); ok {
			scans = append(scans, &scan{segment: d.segment(number)})
			d.lastSegment = max(d.lastSegment, number)
		}
	}
	found.addSorted(d.loadIndexFile(scans, tombstones))
	var gathers sync.Mutex
	var buffers [maxAtOnce][]byte
	err = forEachParallel(len(scans), func(worker, i int) error {
		s := scans[i]
		if s.saved {
			return nil
		}
		d.saver.changes.Add(1)
		s.buffer = &buffers[worker]
		if err := s.read(); err != nil {
			return err
		}
		gathers.Lock()
		defer gathers.Unlock()
		s.gather(tombstones.dead, found)
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, s := range scans {
		if s.unusable {
			d.log.Error("skipping a damaged segment; check the drive", "segment", segmentName(s.segment.number))
			d.unusable[s.segment.number] = true
			continue
		}
		if s.headerLost {
			d.log.Error("the header of a segment is damaged, but its chunks are readable; check the drive", "segment", segmentName(s.segment.number))
		}
		d.segments[s.segment.number] = s.segment
		s.segment.sealed = !s.unsealed
	}
	return slices.DeleteFunc(scans, func(s *scan) bool { return s.unusable }), nil
}

// read finds the records of a segment. It notes I/O errors in s.failures instead of returning them.
func (s *scan) read() error {
	s.segment.acquire()
	defer s.segment.release()
	err := s.failures.note(s.readHeader())
	switch {
	case errors.Is(err, errOtherSegment):
		s.unsealed, s.unusable = true, true
		return nil
	case errors.Is(err, ErrCorrupt):
		err = s.readAfterBadHeader()
	case err == nil:
		if err = s.failures.note(s.readFooter()); errors.Is(err, ErrCorrupt) {
			s.unsealed = true
			err = s.readRecords()
		}
	}
	if err = s.failures.note(err); err != nil && !errors.Is(err, ErrUnreadable) {
		return fmt.Errorf("segment %s: %w", segmentName(s.segment.number), err)
	}
	return nil
}

// readHeader reads the segment header, using the second copy if the first is damaged.
func (s *scan) readHeader() error {
	b := make([]byte, unitSize)
	if err := s.segment.readAt(b, 0); err != nil {
		return err
	}
	h, err := parseSegmentHeader(b[:headerSize])
	if errors.Is(err, ErrCorrupt) {
		h, err = parseSegmentHeader(b[unitSize-headerSize:])
	}
	if err != nil {
		return err
	}
	if h.number != s.segment.number || h.store != s.segment.store {
		return fmt.Errorf("%w: it is segment %s of drive %s: %w", errOtherSegment, segmentName(h.number), h.store, ErrCorrupt)
	}
	s.segment.segmentHeader = h
	return nil
}

// units returns the length of the segment's file in whole 4 KiB units, and sets s.info.
func (s *scan) units() (uint32, error) {
	info, err := s.segment.fs.Stat(s.segment.path)
	if err != nil {
		return 0, readError(err, s.segment.path, 0, 0)
	}
	s.info = info
	if units := info.Size / unitSize; units < 1<<32 {
		return uint32(units), nil
	}
	return 0, fmt.Errorf("file of %d bytes: %w", info.Size, ErrCorrupt)
}

// maxFooterGuess limits how much readFooter reads before it knows the footer's length. It is about what a spinning
// drive reads in half a rotation. Reading more would take longer than the wait that this early read avoids.
const maxFooterGuess = 512 << 10

func (s *scan) readFooter() error {
	units, err := s.units()
	if err != nil {
		return err
	}
	// The footer's length is stored at its end. If the end were read first, a spinning drive would need an extra
	// rotation to get back to the footer's body. So guess the length from the previous footer that used this
	// buffer, and load that much of the file's end into the page cache with one read. Errors are ignored here,
	// because the reads below report any that matter.
	if guess := min(int64(len(*s.buffer))*5/4+unitSize, maxFooterGuess); len(*s.buffer) >= unitSize && guess < s.info.Size {
		*s.buffer = slices.Grow((*s.buffer)[:0], int(guess))
		_ = s.segment.readAt((*s.buffer)[:guess], s.info.Size-guess)
	}
	b := make([]byte, headerSize)
	if err := s.segment.readAt(b, int64(units)*unitSize-headerSize); err != nil {
		return err
	}
	end, err := parseFooterEnd(footerMagic, b, s.segment.segmentHeader, units)
	if err != nil {
		return err
	}
	s.segment.next = end.unit
	*s.buffer = slices.Grow((*s.buffer)[:0], end.body)[:end.body]
	return s.readFooterBody(end, *s.buffer)
}

func (s *scan) readFooterBody(end footerEnd, body []byte) error {
	if err := s.segment.readAt(body, int64(end.unit)*unitSize); err != nil {
		return err
	}
	items, err := parseFooterBody(body, end, s.segment.number)
	if err == nil {
		s.footers = slices.Insert(s.footers, 0, items)
	}
	return err
}

// scanWindow is how much of a segment is read at a time.
const scanWindow = 256 * unitSize

// readRecords finds the records of a segment that has no final footer. A record ends with its header, at the end
// of a unit. So readRecords goes backwards from the end of the file, and checks the end of every unit for a
// header. When it finds an interim footer, it takes the records from that footer and skips the range that the
// footer covers.
//
// Client data cannot imitate a header, because the header's checksum includes the segment's salt, a random value
// that clients never see.
func (s *scan) readRecords() error {
	end, err := s.units()
	for err == nil && end > 1 {
		end, err = s.readWindow(end)
	}
	slices.Reverse(s.unverified)
	return err
}

// readWindow searches up to scanWindow bytes for records, going backwards from the offset `end`. It returns the
// offset to pass as `end` in the next call. Both offsets are in units.
func (s *scan) readWindow(end uint32) (start uint32, err error) {
	start = max(1, end-min(end, scanWindow/unitSize))
	type unitEnd struct {
		unit  uint32
		bytes [headerSize]byte
	}
	var ends []unitEnd
	err = s.eachUnit(start, end, func(unit uint32, b []byte) {
		ends = append(ends, unitEnd{unit, [headerSize]byte(b[unitSize-headerSize:])})
	})
	if err != nil {
		return 0, err
	}
	for _, e := range slices.Backward(ends) {
		interim, err := parseFooterEnd(interimMagic, e.bytes[:], s.segment.segmentHeader, e.unit+1)
		if err == nil {
			err = s.failures.note(s.readFooterBody(interim, make([]byte, interim.body)))
		}
		if err == nil {
			s.listed = max(s.listed, e.unit+1)
			return interim.start, nil
		}
		h, first, notFound := parseHeader(e.bytes[:], s.segment.salt, e.unit)
		if notFound == nil {
			s.unverified = append(s.unverified, foundChunk{entry: entry{h, place{s.segment.number, first}}})
			continue
		}
		for _, err := range []error{err, notFound} {
			if !errors.Is(err, ErrCorrupt) {
				return 0, err
			}
		}
	}
	return start, nil
}

// eachUnit calls f for each unit from start up to but not including end. It skips the units that the drive cannot
// read, and notes them in s.failures.
func (s *scan) eachUnit(start, end uint32, f func(unit uint32, b []byte)) error {
	buf := make([]byte, scanWindow)
	for unit := start; unit < end; {
		window := buf[:min(scanWindow, int64(end-unit)*unitSize)]
		windowErr := s.segment.readAt(window, int64(unit)*unitSize)
		for b := range slices.Chunk(window, unitSize) {
			err := windowErr
			if errors.Is(err, ErrUnreadable) {
				err = s.failures.note(s.segment.readAt(b, int64(unit)*unitSize))
			}
			if err == nil {
				f(unit, b)
			} else if !errors.Is(err, ErrUnreadable) {
				return err
			}
			unit++
		}
	}
	return nil
}

// verify reads and verifies a whole chunk. It needs only the header and position of the record (found.entry), and
// sets found.table to the positions of the chunk's pieces. An error that wraps ErrCorrupt but not ErrUnreadable means
// that the chunk is damaged; other errors say nothing about the chunk.
func (d *Disk) verify(found *foundChunk) error {
	c := chunk{entry: found.entry}
	defer c.release()
	c.add(d.segments[c.at.segment])
	staged := newStaging(maxRecordUnits * unitSize)
	defer staged.free()
	buffer := staged.bytes
	record := buffer[:int64(c.units())*unitSize]
	if err := c.read(record, c.at); err != nil {
		return err
	}
	table, _, err := c.parseTail(record[int64(len(record))-c.tail():])
	if err != nil {
		return err
	}
	seal, blocks := NewSeal(c.id), int64(len(table))*pieceBlocks
	if err := verifyFrames(seal, blocks, record[:c.frames()]); err != nil {
		return err
	}
	c.table = table
	c.addPieces(d.segments)
	for i, at := range table {
		piece := buffer[:pieceSize]
		if err := c.read(piece, at); err != nil {
			return err
		}
		if err := verifyFrames(seal, int64(i)*pieceBlocks, piece); err != nil {
			return err
		}
	}
	found.table = table
	return nil
}

// read fills b from the given position, which must be in one of the chunk's segments.
func (c *chunk) read(b []byte, at place) error {
	s, err := c.segment(at.segment)
	if err != nil {
		return err
	}
	return s.readAt(b, at.offset())
}

// verifyFrames verifies consecutive frames (blocks with their checksums), the first of which is block number n.
func verifyFrames(seal Seal, n int64, frames []byte) error {
	for frame := range slices.Chunk(frames, MaxFrameSize) {
		if _, err := seal.Payload(n, frame); err != nil {
			return err
		}
		n++
	}
	return nil
}

// maxAtOnce limits the concurrent reads while a drive is being opened, in order to limit memory use. Each read
// needs a buffer for a footer, and the footer of a segment full of small chunks takes 3 MB.
const maxAtOnce = 8

// forEachParallel calls f for each i from 0 to n-1 on up to maxAtOnce goroutines, and joins the errors. The
// argument worker tells f which of those goroutines it runs on, counting from 0.
func forEachParallel(n int, f func(worker, i int) error) error {
	errs := make([]error, n)
	var next atomic.Int64
	var wg sync.WaitGroup
	for worker := range min(n, 2*runtime.GOMAXPROCS(0), maxAtOnce) {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				errs[i] = f(worker, i)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
