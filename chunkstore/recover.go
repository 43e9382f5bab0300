package chunkstore

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/vfs"
)

// recover makes the index from what is on the drive: the index file as far as it is valid, footers
// where there are any, whole segments where not, less what has a tombstone. Everything it lets
// count it makes durable: a chunk that was shown once must not vanish with the
// next power loss.
func (d *Disk) recover() error {
	tombstones, err := summarizeTombstones(d.fs, d.cfg.Dir)
	if err != nil {
		return err
	}
	d.graves.end = int64(tombstones.count+tombstones.damaged) * tombstoneSize
	if tombstones.damaged > 0 {
		d.log.Error("deletion records are damaged; deleted chunks may reappear until garbage collection frees them", "count", tombstones.damaged)
	}
	for number := range tombstones.bySegment {
		d.lastSegment = max(d.lastSegment, number)
	}
	d.sequence.Store(tombstones.lastSequence)
	var found gathering
	scans, err := d.scanSegments(&tombstones, &found)
	if err != nil {
		return err
	}
	var loose []foundChunk
	for _, s := range scans {
		loose, s.loose = append(loose, s.loose...), nil
	}
	whole, err := d.wholeOf(loose)
	if err != nil {
		return err
	}
	for _, c := range whole {
		found.add(c)
	}
	var doubles []tombstone
	d.index, doubles = found.finish()
	d.countAll(scans)
	if d.Fenced() != nil {
		return nil
	}
	return d.settle(scans, &tombstones, doubles)
}

// countAll sets what follows from the index: the last sequence number, the live units of each
// segment, and where the live content of each unsealed segment ends.
func (d *Disk) countAll(scans []*scan) {
	for _, s := range scans {
		if s.unsealed {
			s.segment.next = max(1, s.listed) // a crash during the seal must leave the interim footers
		}
	}
	var last *segment
	add := func(p place, units uint32) {
		if last == nil || last.number != p.segment {
			if last = d.segments[p.segment]; last == nil {
				return // lost; what is read of it is corrupt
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
		if !s.unsealed && !s.headless {
			s.segment.stamp = stampOf(s.info, s.segment.live)
		}
	}
}

// wholeOf returns the chunks of which nothing is missing. The others were never
// acknowledged, or have been damaged since; either way they are not there.
func (d *Disk) wholeOf(loose []foundChunk) ([]foundChunk, error) {
	whole := make([]bool, len(loose))
	err := each(len(loose), func(_, i int) error {
		err := d.verify(&loose[i])
		if errors.Is(err, ErrCorrupt) {
			d.log.Info("ignoring an incomplete chunk found at startup", "chunk", loose[i].id, "err", err)
			return nil
		}
		whole[i] = err == nil
		return err
	})
	var kept []foundChunk
	for i, c := range loose {
		if whole[i] {
			kept = append(kept, c)
		}
	}
	return kept, err
}

// settle makes what recover found durable and the store ready for writes.
func (d *Disk) settle(scans []*scan, tombstones *tombstoneSummary, doubles []tombstone) error {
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
		if err := d.syncSegment(s.segment); err != nil {
			return d.openError(err)
		}
	}
	if err := d.openTombstones(tombstones, doubles); err != nil {
		return d.openError(d.graveError(err))
	}
	for _, s := range scans {
		if s.unsealed || s.segment.live == 0 {
			d.seal(s.segment)
		}
	}
	d.reclaim()
	d.startCompaction()
	d.saver.ready.Store(true)
	d.noteSegmentChanges(0)
	return nil
}

// openTombstones makes the tombstones durable, adds more, and opens their file for writing. A short
// file is rewritten without its obsolete and damaged entries.
func (d *Disk) openTombstones(tombstones *tombstoneSummary, more []tombstone) error {
	if tombstones.count > maxRewritten {
		if err := d.syncDir(d.cfg.Dir); err != nil { // the last process may have only renamed the file
			return err
		}
		return d.graves.keep(tombstones.bySegment, more)
	}
	needed := slices.DeleteFunc(append(tombstones.list, more...), func(t tombstone) bool { return !d.exists(t.segment) })
	err := d.graves.rewrite(needed)
	if vfs.IsFull(err) {
		if kept := d.graves.keep(tombstones.bySegment, more); !errors.Is(kept, fs.ErrNotExist) { // a new store has none to keep
			err = kept
		}
	}
	return err
}

// openError lets a store open that fenced itself while it was being opened.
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

// scan is what one segment holds.
type scan struct {
	segment  *segment
	footers  []footerItems // the footer, or the interim ones
	buffer   *[]byte       // for the footer's body; reused from one segment to the next
	listed   uint32        // where the last interim footer ends
	info     vfs.Info      // of the file
	saved    bool          // the index file has its records, so it is not read
	unsealed bool          // there is no sound footer
	strange  bool          // there is no sound header, and yet there is something
	headless bool          // the header is damaged, and the footer took its place
	loose    []foundChunk  // of an unsealed segment: headers that are sound; the rest has to be verified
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

// gather adds the chunks of the footers to found, and lets go of the footers. It drops
// deleted chunks, from the loose ones too.
func (s *scan) gather(dead deadSet, found *gathering) {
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
	s.loose = slices.DeleteFunc(s.loose, func(c foundChunk) bool { return dead.has(c.sequence) })
	for _, c := range s.loose {
		s.segment.records = append(s.segment.records, c.id)
	}
}

// scanSegments enters all segments, and reads those that the index file lacks, a few at a time.
// The chunks that it and their footers list go into found.
func (d *Disk) scanSegments(tombstones *tombstoneSummary, found *gathering) ([]*scan, error) {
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
	err = each(len(scans), func(worker, i int) error {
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
		if s.strange {
			d.log.Error("skipping a damaged segment; check the drive", "segment", segmentName(s.segment.number))
			d.strange[s.segment.number] = true
			continue
		}
		if s.headless {
			d.log.Error("the header of a segment is damaged, but its chunks are readable; check the drive", "segment", segmentName(s.segment.number))
		}
		d.segments[s.segment.number] = s.segment
		s.segment.sealed = !s.unsealed
	}
	return slices.DeleteFunc(scans, func(s *scan) bool { return s.strange }), nil
}

// read finds the records of a segment.
func (s *scan) read() error {
	s.segment.acquire()
	defer s.segment.release()
	err := s.readHeader()
	switch {
	case errors.Is(err, ErrCorrupt) && !errors.Is(err, errOtherSegment) && s.readWithoutHeader() == nil:
		s.headless, err = true, nil
	case errors.Is(err, ErrCorrupt):
		// A header is durable before anything follows it.
		s.unsealed = true
		s.strange, err = s.hasContent()
	case err == nil:
		if err = s.readFooter(); errors.Is(err, ErrCorrupt) {
			s.unsealed = true
			err = s.readRecords()
		}
	}
	if err != nil {
		return fmt.Errorf("segment %s: %w", segmentName(s.segment.number), err)
	}
	return nil
}

// readHeader reads the first of two copies that is sound.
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

// units is the length of the segment's file in whole units.
func (s *scan) units() (uint32, error) {
	info, err := s.segment.fs.Stat(s.segment.path)
	if err != nil {
		return 0, err
	}
	s.info = info
	if units := info.Size / unitSize; units < 1<<32 {
		return uint32(units), nil
	}
	return 0, fmt.Errorf("file of %d bytes: %w", info.Size, ErrCorrupt)
}

// maxFooterGuess is about what a spinning drive reads in half a rotation.
const maxFooterGuess = 512 << 10

func (s *scan) readFooter() error {
	units, err := s.units()
	if err != nil {
		return err
	}
	// Reading a footer's end before its body would cost a spinning drive another rotation. So as much as
	// the previous footer took is first brought into the page cache; an error recurs if it matters.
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

// readRecords looks for the header of a record at the end of every unit. Where
// no record ends, a payload would have to guess the segment's salt to look
// like one. It begins at the end, and leaves out what an interim footer tells of.
func (s *scan) readRecords() error {
	end, err := s.units()
	for err == nil && end > 1 {
		end, err = s.readWindow(end)
	}
	slices.Reverse(s.loose)
	return err
}

// readWindow looks at the units before end, and returns where to go on.
func (s *scan) readWindow(end uint32) (start uint32, err error) {
	start = max(1, end-min(end, scanWindow/unitSize))
	type unitEnd struct {
		unit  uint32
		bytes [headerSize]byte
	}
	var ends []unitEnd
	err = s.eachUnit(start, end, func(unit uint32, b []byte) error {
		ends = append(ends, unitEnd{unit, [headerSize]byte(b[unitSize-headerSize:])})
		return nil
	})
	if err != nil {
		return 0, err
	}
	for _, e := range slices.Backward(ends) {
		interim, err := parseFooterEnd(interimMagic, e.bytes[:], s.segment.segmentHeader, e.unit+1)
		if err == nil {
			err = s.readFooterBody(interim, make([]byte, interim.body))
		}
		if err == nil {
			s.listed = max(s.listed, e.unit+1)
			return interim.start, nil
		}
		h, first, notFound := parseHeader(e.bytes[:], s.segment.salt, e.unit)
		if notFound == nil {
			s.loose = append(s.loose, foundChunk{entry: entry{h, place{s.segment.number, first}}})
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

// hasContent reports whether anything but zeros is in the file.
func (s *scan) hasContent() (found bool, err error) {
	units, err := s.units()
	if err != nil {
		return false, err
	}
	err = s.eachUnit(0, units, func(_ uint32, b []byte) error {
		found = found || len(bytes.TrimLeft(b, "\x00")) > 0
		return nil
	})
	return found, err
}

// eachUnit reads the units from start to end. Those that cannot be read are
// left out.
func (s *scan) eachUnit(start, end uint32, f func(unit uint32, b []byte) error) error {
	buf := make([]byte, scanWindow)
	for unit := start; unit < end; {
		window := buf[:min(scanWindow, int64(end-unit)*unitSize)]
		err := s.segment.readAt(window, int64(unit)*unitSize)
		if errors.Is(err, ErrCorrupt) && len(window) > unitSize {
			if err := s.eachUnit(unit, unit+1, f); err != nil {
				return err
			}
			unit++
			continue
		}
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return err
		}
		for ; len(window) > 0; window, unit = window[unitSize:], unit+1 {
			if err != nil {
				continue
			}
			if err := f(unit, window[:unitSize]); err != nil {
				return err
			}
		}
	}
	return nil
}

// verify reads all of a chunk whose header was found and completes it with its
// table. An error that does not wrap ErrCorrupt says nothing about the chunk.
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

// read reads what begins at a place.
func (c *chunk) read(b []byte, at place) error {
	s, err := c.segment(at.segment)
	if err != nil {
		return err
	}
	return s.readAt(b, at.offset())
}

// verifyFrames checks frames that lie one behind the other, from block number n on.
func verifyFrames(seal Seal, n int64, frames []byte) error {
	for frame := range slices.Chunk(frames, MaxFrameSize) {
		if _, err := seal.Payload(n, frame); err != nil {
			return err
		}
		n++
	}
	return nil
}

// maxAtOnce bounds the concurrent reads of a drive that is being opened. The footer of a
// segment of small chunks takes 3 MB.
const maxAtOnce = 8

// each calls f for 0 to n-1 on up to maxAtOnce workers, and joins the errors.
func each(n int, f func(worker, i int) error) error {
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
