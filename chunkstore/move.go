package chunkstore

import (
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

const (
	// maxMoveUnits is how much a mover reads before it writes, of records and of pieces.
	maxMoveUnits = 4 << 20 / unitSize
	// maxBatchPieces is after how many pieces a batch is committed.
	maxBatchPieces = 64
)

// mover moves chunks out of a segment, in batches that share their syncs. It copies the pieces that
// lie in the segment, and writes a new record that refers to them and to the chunk's other pieces.
// Chunks are claimed only while their batch is committed, so that deletes do not wait for a pause.
type mover struct {
	disk  *Disk
	yield func() error

	from    *segment
	pieces  []byte // a buffer
	records []byte // of the batch
	batch   []move
	out     appender // of the batch's pieces
	copied  int      // how many they are
}

// move is a chunk that has been copied, but not committed.
type move struct {
	old     entry
	record  []byte
	table   []place // the new one
	copied  []place
	vacated []extent // the old places of the copied pieces
}

// sourceError marks a chunk that cannot be moved now.
type sourceError struct{ error }

func newMover(d *Disk, yield func() error) *mover {
	size := int(min(max(d.segmentUnits/2, maxRecordUnits), maxMoveUnits)) * unitSize
	return &mover{disk: d, yield: yield, pieces: vfs.AlignedBuffer(size), records: vfs.AlignedBuffer(size)[:0:size], out: appender{lane: &d.moves}}
}

// empty moves chunks out of a segment, and reports whether any had to stay because it is damaged or
// unreadable. With damagedToo, it moves chunks whose checksums are wrong, exactly as they are. That is
// for a second attempt, because a faulty read must not become permanent.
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

// reset ends a batch, and frees the pieces that no record has taken over.
func (m *mover) reset() {
	for _, mv := range m.batch {
		m.disk.punchAll(mv.copied, pieceUnits)
	}
	m.out.release()
	m.out, m.batch, m.records, m.copied = appender{lane: m.out.lane}, nil, m.records[:0], 0
}

// copy adds a chunk to the batch, if it still has data in the segment.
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
		if _, ok := errors.AsType[sourceError](err); ok && d.explain(c.entry, nil) != nil {
			return nil // it was deleted or replaced during the read
		}
		return err
	}
	if src.damage != nil && d.explain(c.entry, nil) == nil {
		d.log.Warn("compaction moves a damaged chunk as it is; check the drive", "chunk", id, "err", src.damage)
	}
	m.batch, m.records = append(m.batch, mv), m.records[:len(m.records)+size]
	return nil
}

// copyPieces copies the pieces of a chunk that lie in the segment.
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

// admitMove refuses a write of compaction if the drive is fenced, or something else has filled it meanwhile.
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

// commit makes the chunks of the batch count at their new places.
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
		mv.copied = nil // a record on the drive may refer to them from now on
	}
	if err := m.write(s, records); err != nil {
		// A copy that a restart finds must not bring its chunk back after a delete.
		d.entombOrHaunt(tombstonesOf(records))
		return err
	}
	d.show([]*run{{segment: s, records: records}})
	m.freeOld(claimed, records)
	return nil
}

// claim claims the chunks of the batch that nobody has deleted or replaced, or is about to.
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

// place reserves space for records and an interim footer behind them, and completes the records.
// Their labels keep the checksums that they have. The caller must release the segment.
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

// write makes records durable, and then an interim footer that lists them. Without the footer, a restart
// would take a record for an interrupted write if any of its blocks is damaged, and lose the whole chunk.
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
	footer := [][]byte{encodeInterim(chunks, s.segmentHeader, s.told, end)}
	s.told = end + indexUnits(chunks) // only the mover uses this lane
	return m.writeDurably(s, footer, end, nil)
}

// writeDurably writes to a segment, and syncs it together with the segments of some runs.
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

// freeOld deletes the old records of moved chunks, and the segments that they leave empty. It punches
// nothing, because readers finish at the old places.
func (m *mover) freeOld(moved []*move, records []*record) {
	d := m.disk
	dead := make([]tombstone, len(moved))
	for i, mv := range moved {
		dead[i] = tombstone{mv.old.id, mv.old.at.segment, mv.old.sequence}
	}
	entombed := d.entombOrHaunt(dead)
	var emptied []*segment
	d.mu.RLock()
	for _, r := range records {
		for _, s := range r.emptied {
			if s.live == 0 { // else it has pieces that the new record took over
				emptied = append(emptied, s)
			}
		}
	}
	d.mu.RUnlock()
	for _, s := range emptied {
		d.drop(s)
	}
	for _, mv := range moved {
		if entombed {
			d.compactor.stale = append(append(d.compactor.stale, mv.old.extent()), mv.vacated...)
		}
	}
}

// entombOrHaunt writes tombstones, or else remembers them. It reports whether they are durable.
func (d *Disk) entombOrHaunt(dead []tombstone) bool {
	err := d.entomb(dead...)
	if err != nil {
		d.haunt(dead...)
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

// source reads and verifies a chunk that is being moved. All its errors are of type sourceError.
type source struct {
	*chunk
	damagedToo bool
	damage     error // that was accepted
}

func (s *source) readRecord(b []byte) error {
	if err := s.read(b, s.at); err != nil {
		return sourceError{err}
	}
	segment, _ := s.segment(s.at.segment) // it was just read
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
