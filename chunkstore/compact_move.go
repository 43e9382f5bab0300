package chunkstore

import (
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are appended to files called segments. Compaction moves the remaining chunks out of a mostly empty
// segment, so that the file can be deleted. This file does the moving.
//
// A chunk consists of any number of pieces (groups of eight blocks) and one record, which may all be in different
// segments. The record holds the chunk's last blocks, a table of the positions of its pieces, and a header.
// Positions and lengths are in units of 4 KiB. doc.go describes the format.

const (
	// maxMoveUnits limits the size, in 4 KiB units, of each of a mover's two buffers. One buffer holds records,
	// and the other holds pieces.
	maxMoveUnits = 4 << 20 / unitSize
	// maxBatchPieces is the number of copied pieces after which a batch is committed.
	maxBatchPieces = 64
)

// mover moves chunks out of a source segment. It works in batches of chunks that are synced together. It copies
// only those pieces of a chunk that are in the source segment. It then writes a new record that references the
// copies and the chunk's other pieces.
//
// While it copies, the mover calls yield, which may pause so that clients can use the drive. The mover claims a
// chunk (locks it against deletion and replacement) only afterwards, while it commits the batch. A delete
// therefore never waits for such a pause.
type mover struct {
	disk  *Disk
	yield func() error

	from    *segment
	pieces  []byte // buffer for copying pieces
	records []byte // buffer that holds the records of the current batch
	batch   []move
	out     appender // writes the pieces of the current batch
	copied  int      // number of pieces copied in the current batch
}

// move is a chunk whose pieces have been copied, but whose new record has not been committed.
type move struct {
	old     entry
	record  []byte
	table   []place // positions of all the chunk's pieces after the move
	copied  []place
	vacated []extent // old positions of the copied pieces
}

// sourceError wraps an error from reading or verifying a chunk. The chunk stays in place, and the mover continues
// with the others.
type sourceError struct{ error }

func newMover(d *Disk, yield func() error) *mover {
	size := int(min(max(d.segmentUnits/2, maxRecordUnits), maxMoveUnits)) * unitSize
	return &mover{disk: d, yield: yield, pieces: vfs.AlignedBuffer(size), records: vfs.AlignedBuffer(size)[:0:size], out: appender{lane: &d.moves}}
}

// empty moves the given chunks out of a segment. The result `stuck` is true if any chunk had to stay because it is
// damaged or unreadable.
//
// If damagedToo is set, chunks with wrong checksums are copied as they are. If the drive returned wrong bytes only
// temporarily, such a copy makes the damage permanent. Callers therefore set damagedToo only after an earlier
// attempt to empty the segment has returned `stuck`.
func (m *mover) empty(from *segment, ids []layout.ChunkID, damagedToo bool) (stuck bool, _ error) {
	defer m.reset()
	m.from = from
	for _, id := range ids {
		err := m.copy(id, damagedToo)
		if failure, ok := errors.AsType[sourceError](err); ok {
			if !stuck {
				m.disk.log.Warn("compaction cannot read a chunk, and leaves it in place for now; check the drive",
					"chunk", id, "segment", segmentName(from.number), "err", failure.error)
			}
			if errors.Is(failure.error, ErrCorrupt) && m.disk.cfg.OnDamage != nil {
				m.disk.cfg.OnDamage(id)
			}
			stuck, err = true, nil
		}
		if err == nil {
			err = m.yield()
		}
		if err != nil {
			return stuck, err
		}
	}
	return stuck, m.commit()
}

// reset ends a batch, and frees the copied pieces that no new record references.
func (m *mover) reset() {
	for _, mv := range m.batch {
		m.disk.punchAll(mv.copied, pieceUnits)
	}
	m.out.release()
	m.out, m.batch, m.records, m.copied = appender{lane: m.out.lane}, nil, m.records[:0], 0
}

// copy copies a chunk's pieces and adds the chunk to the batch. It does nothing if the chunk no longer has data in
// the source segment. If the batch is full, copy commits it first.
func (m *mover) copy(id layout.ChunkID, damagedToo bool) error {
	d := m.disk
	c, err := d.acquire(id)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	defer c.release()
	if unitsIn(m.from.number, c.entry, c.table) == 0 {
		return nil
	}
	size := int(c.units()) * unitSize
	if len(m.records)+size > cap(m.records) || len(m.batch) == maxDeletes || m.copied >= maxBatchPieces {
		if err := m.commit(); err != nil {
			return err
		}
	}
	src := source{chunk: &c, damagedToo: damagedToo}
	mv := move{old: c.entry, record: m.records[len(m.records):][:size], table: slices.Clone(c.table)}
	if err = src.readRecord(mv.record); err == nil {
		err = m.copyPieces(&src, &mv)
	}
	if err != nil {
		d.punchAll(mv.copied, pieceUnits)
		if _, ok := errors.AsType[sourceError](err); ok && d.explainReadError(c.entry, nil) != nil {
			return nil // the chunk was deleted or replaced during the read
		}
		return err
	}
	if src.damage != nil && d.explainReadError(c.entry, nil) == nil {
		d.log.Warn("compaction moves a damaged chunk as it is; check the drive", "chunk", id, "err", src.damage)
	}
	m.batch, m.records = append(m.batch, mv), m.records[:len(m.records)+size]
	return nil
}

// copyPieces copies those pieces of a chunk that are in the source segment.
func (m *mover) copyPieces(src *source, mv *move) error {
	var numbers []int
	for i, p := range src.table {
		if p.segment == m.from.number {
			numbers = append(numbers, i)
		}
	}
	for some := range slices.Chunk(numbers, len(m.pieces)/pieceBytes) {
		for n, i := range some {
			if err := src.readPiece(m.pieces[n*pieceBytes:][:pieceBytes], i); err != nil {
				return err
			}
		}
		if err := m.disk.admitMove(len(some) * pieceUnits); err != nil {
			return err
		}
		for n, i := range some {
			_, at, err := m.out.add(m.pieces[n*pieceBytes:][:pieceBytes])
			if err != nil {
				return err
			}
			mv.vacated = append(mv.vacated, extent{mv.table[i], mv.table[i].unit + pieceUnits})
			mv.table[i], mv.copied, m.copied = at, append(mv.copied, at), m.copied+1
		}
		if err := m.out.write(); err != nil {
			return err
		}
		if err := m.yield(); err != nil {
			return err
		}
	}
	return nil
}

// admitMove returns an error if compaction must not write the given number of units, because the drive no longer
// accepts writes or is almost out of space.
func (d *Disk) admitMove(units int) error {
	if err := d.writable(); err != nil {
		return err
	}
	space, err := d.fs.Space(d.cfg.Dir)
	if err == nil && space.Free < int64(units)*unitSize+minSegmentBytes/4 {
		err = ErrFull
	}
	return err
}

// commit writes the new records of the batch, points the drive's in-memory index at them, and deletes the old
// records.
func (m *mover) commit() error {
	d := m.disk
	defer m.reset()
	claimed := m.claim()
	for _, mv := range claimed {
		defer d.unclaim(mv.old.id)
	}
	if len(claimed) == 0 {
		return nil
	}
	records := make([]*record, len(claimed))
	for i, mv := range claimed {
		records[i] = &record{header: mv.old.header, body: &pieceWriter{table: mv.table}, buf: mv.record, moving: true}
	}
	s, err := m.place(records)
	if err != nil {
		return err
	}
	defer d.release(s)
	for _, mv := range claimed {
		mv.copied = nil // a record on the drive may now reference these pieces, so reset must not free them
	}
	if err := m.write(s, records); err != nil {
		// Some of the new records may have reached the drive, so mark them all as deleted. Otherwise a later
		// delete of a chunk would mark only its old record, and a restart could find the new record and bring the
		// deleted chunk back.
		d.addOrDeferTombstones(tombstonesOf(records))
		return err
	}
	d.publish([]*run{{segment: s, records: records}})
	m.freeOld(claimed, records)
	return nil
}

// claim claims and returns the chunks of the batch. It skips chunks that were deleted or replaced after they were
// copied, and chunks that another goroutine has claimed.
func (m *mover) claim() (claimed []*move) {
	d := m.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, mv := range m.batch {
		if e, found := d.index.find(mv.old.id); found && e.sequence == mv.old.sequence && !d.claimed[e.id] {
			d.claimed[e.id] = true
			claimed = append(claimed, &m.batch[i])
		}
	}
	return claimed
}

// place reserves space for the records, followed by space for an interim footer (see write). It encodes the new
// table of piece positions and the new header of each record, and leaves the rest of the record unchanged. The
// caller must release the returned segment.
func (m *mover) place(records []*record) (*segment, error) {
	d := m.disk
	units := indexUnits(footerOf(records))
	for _, r := range records {
		units += r.units()
	}
	if err := d.admitMove(int(units)); err != nil {
		return nil, err
	}
	s, unit, err := d.moves.reserve(units)
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		r.at, r.sequence = place{s.number, unit}, d.sequence.Add(1)
		start := len(r.buf) - int(r.tail())
		withTable := appendPlaces(r.buf[:start], r.body.table)
		NewSeal(r.id).AppendChecksum(withTable, tableNumber, withTable[start:])
		r.encode(r.buf[len(r.buf)-headerSize:], s.salt, unit)
		unit += r.units()
	}
	return s, nil
}

// write makes the records durable. It then writes and syncs an interim footer, a list of records that a restart
// accepts without verifying them.
//
// The footer protects chunks that were moved with a damaged block. A restart verifies each record that no footer
// lists, and treats any damage as a sign of an interrupted write. It would discard the whole chunk, including the
// intact blocks.
func (m *mover) write(s *segment, records []*record) error {
	var buffers [][]byte
	for _, r := range records {
		buffers = append(buffers, r.buf)
	}
	if err := m.writeDurably(s, buffers, records[0].at.unit, m.out.runs); err != nil {
		return err
	}
	last := records[len(records)-1]
	end, chunks := last.at.unit+last.units(), footerOf(records)
	footer := [][]byte{encodeInterim(chunks, s.segmentHeader, s.interimEnd, end)}
	s.interimEnd = end + indexUnits(chunks) // no lock is needed, because only the mover appends to this segment
	return m.writeDurably(s, footer, end, nil)
}

// writeDurably writes buffers to s at the given unit, and then syncs s and the segments of runs.
func (m *mover) writeDurably(s *segment, buffers [][]byte, unit uint32, runs []*run) error {
	if err := s.writer.WriteBuffers(buffers, int64(unit)*unitSize); err != nil {
		return m.disk.writeError(err)
	}
	var c commit
	for _, r := range runs {
		c.include(r.segment)
	}
	c.include(s)
	return m.disk.syncAll(c.segments)
}

// freeOld deletes the old records of moved chunks, and any segments that become empty. In the segments that
// remain, the space of the old data is freed by punching holes in the file. Open readers may still use that data,
// so freeOld only adds its positions to compactor.stale, and Disk.punchStale punches the holes later.
func (m *mover) freeOld(moved []*move, records []*record) {
	d := m.disk
	dead := make([]tombstone, len(moved))
	for i, mv := range moved {
		dead[i] = tombstone{mv.old.id, mv.old.at.segment, mv.old.sequence}
	}
	durable := d.addOrDeferTombstones(dead)
	var emptied []*segment
	d.mu.RLock()
	for _, r := range records {
		for _, s := range r.emptied {
			if s.live == 0 { // recheck, because r.emptied was computed without the new record, which may reference pieces in s
				emptied = append(emptied, s)
			}
		}
	}
	d.mu.RUnlock()
	for _, s := range emptied {
		d.drop(s)
	}
	for _, mv := range moved {
		if durable {
			d.compactor.stale = append(append(d.compactor.stale, mv.old.extent()), mv.vacated...)
		}
	}
}

// addOrDeferTombstones writes tombstones, which mark records as deleted, and reports whether they are durable. If
// the write fails, it keeps the tombstones in memory to be written later.
func (d *Disk) addOrDeferTombstones(dead []tombstone) bool {
	err := d.addTombstones(dead...)
	if err != nil {
		d.deferTombstones(dead...)
	}
	return err == nil
}

func footerOf(records []*record) []foundChunk {
	chunks := make([]foundChunk, len(records))
	for i, r := range records {
		chunks[i] = foundChunk{entry{r.header, r.at}, r.body.table}
	}
	return chunks
}

func tombstonesOf(records []*record) []tombstone {
	dead := make([]tombstone, len(records))
	for i, r := range records {
		dead[i] = tombstone{r.id, r.at.segment, r.sequence}
	}
	return dead
}

// source reads and verifies a chunk that is being moved. Its readRecord and readPiece methods return only errors
// of type sourceError.
type source struct {
	*chunk
	damagedToo bool
	damage     error // the last verification error that was ignored because of damagedToo
}

func (s *source) readRecord(b []byte) error {
	if err := s.read(b, s.at); err != nil {
		return sourceError{err}
	}
	segment, _ := s.segment(s.at.segment) // cannot fail, because the record was just read from this segment
	_, _, header := parseHeader(b[len(b)-headerSize:], segment.salt, s.at.unit+s.units()-1)
	_, _, tail := s.parseTail(b[int64(len(b))-s.tail():])
	return s.accept(errors.Join(header, tail, verifyFrames(NewSeal(s.id), int64(s.pieces)*pieceBlocks, b[:s.frames()])))
}

func (s *source) readPiece(b []byte, number int) error {
	if err := s.read(b[:pieceSize], s.table[number]); err != nil {
		return sourceError{err}
	}
	clear(b[pieceSize:])
	return s.accept(verifyFrames(NewSeal(s.id), int64(number)*pieceBlocks, b[:pieceSize]))
}

func (s *source) accept(damage error) error {
	switch {
	case damage == nil:
	case s.damagedToo:
		s.damage = damage
	default:
		return sourceError{damage}
	}
	return nil
}
