package chunkstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Chunks are appended to files called segments. Each block is stored as a frame: the payload followed by a
// checksum. A chunk consists of any number of pieces, of eight frames each, and one record. The record holds the
// last frames, a table of the positions of the pieces, the chunk's label (opaque metadata from the caller) and a
// header. The chunk exists once its pieces and its record are durable. doc.go describes the format.

// Create implements Store. It writes nothing to the drive. The Writer buffers blocks until it has a full piece or
// the chunk is committed. If the blocks arrive slowly, it may write them earlier to save memory (see spill.go).
func (d *Disk) Create(ctx context.Context, id layout.ChunkID, label []byte) (Writer, error) {
	err := d.admit(ctx, label)
	if err == nil && d.has(id) {
		err = ErrExists
	}
	if err != nil {
		return nil, fmt.Errorf("create chunk %s: %w", id, err)
	}
	return d.newWriter(ctx, id, label), nil
}

func (d *Disk) newWriter(ctx context.Context, id layout.ChunkID, label []byte) *diskWriter {
	return &diskWriter{
		disk: d, ctx: ctx, id: id, seal: NewSeal(id), label: bytes.Clone(label),
		staging: newStaging(0), pieces: pieceWriter{disk: d},
	}
}

// admit returns an error if a new chunk with this label could not be committed, for example because the drive is
// full or has stopped accepting writes after a failed sync.
func (d *Disk) admit(ctx context.Context, label []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := d.writable(); err != nil {
		return err
	}
	if len(label) > MaxLabelSize {
		return fmt.Errorf("label of %d bytes; at most %d are kept", len(label), MaxLabelSize)
	}
	if err := d.checkSpace(ctx); err != nil {
		return err
	}
	// Commit would also notice a missing directory. Checking now lets the caller choose another drive before it
	// has sent any data.
	if _, err := d.fs.Stat(d.segmentsDir()); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

func (d *Disk) has(id layout.ChunkID) bool {
	_, found := d.Size(id)
	return found
}

// diskWriter writes one chunk. It collects frames in a staging buffer, and passes each full piece to a
// pieceWriter. Commit writes the remaining frames as part of the chunk's record.
type diskWriter struct {
	disk  *Disk
	ctx   context.Context // limits the lifetime of the writer; see Store.Create
	id    layout.ChunkID
	label []byte
	seal  Seal
	seq   Sequence

	mu      sync.Mutex // guards the fields below, which checkSlow in spill.go accesses from a timer
	spill   spill
	staging *staging // nil once the writer has ended
	filled  int      // number of bytes of staging that are in use
	pieces  pieceWriter
	// the chunk replaces an existing one, so replaceWriter.Commit locks the chunk's ID and diskWriter.Commit must
	// not
	moving  bool
	emptied []*segment // segments that hold no chunks any more after the replacement
	err     error      // the first error, which all later calls return
}

var errEnded = errors.New("writer has ended")

// WriteBlock implements Writer.
func (w *diskWriter) WriteBlock(block []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	number, err := w.begin(len(block))
	if err != nil {
		return err
	}
	w.stage(block)
	w.seal.AppendChecksum(w.staging.bytes[:w.filled], number, block)
	w.filled += ChecksumSize
	return nil
}

// WriteFrame implements FrameWriter. The frame is read directly into the staging buffer.
func (w *diskWriter) WriteFrame(size int, read func(buf []byte) error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	number, err := w.begin(size - ChecksumSize)
	if err != nil {
		return err
	}
	const _ = uint(pieceUnits*unitSize - pieceSize - FrameSpare) // compile-time check that FrameSpare bytes fit after the last frame of a piece
	buf := w.staging.bytes[w.filled:][:size+FrameSpare]
	if err := read(buf); err != nil {
		return w.fail(err)
	}
	if _, err := w.seal.Payload(number, buf[:size]); err != nil {
		return w.fail(err)
	}
	w.filled += size
	return nil
}

// begin checks that a block of size bytes may be written, makes space for it in the staging buffer, and returns
// its block number.
func (w *diskWriter) begin(size int) (int64, error) {
	if w.err != nil {
		return 0, w.err
	}
	if err := w.ctx.Err(); err != nil {
		return 0, w.fail(err)
	}
	if err := w.disk.writable(); err != nil {
		return 0, w.fail(err)
	}
	number := w.seq.Blocks
	if err := w.seq.Add(size); err != nil {
		return 0, w.fail(err)
	}
	if number > 0 && number%pieceBlocks == 0 {
		if err := w.flush(); err != nil {
			return 0, w.fail(err)
		}
	}
	need := w.filled + size + ChecksumSize + FrameSpare
	if size == layout.BlockSize && need > len(w.staging.bytes) {
		w.disk.awaitSpills()
	}
	w.staging = w.staging.grow(need, w.filled)
	// a short block is the last one and is committed right away, so there is no need to watch for slow input
	if size == layout.BlockSize {
		w.watch()
	}
	return number, nil
}

func (w *diskWriter) fail(err error) error {
	if w.err == nil {
		w.err = fmt.Errorf("write chunk %s: %w", w.id, err)
	}
	return w.err
}

func (w *diskWriter) stage(b []byte) { w.filled += copy(w.staging.bytes[w.filled:], b) }

// flush passes the full piece in the staging buffer to the pieceWriter, and starts a new piece.
func (w *diskWriter) flush() (err error) {
	if !w.moving {
		if err := w.disk.checkSpace(w.ctx); err != nil { // the drive may have filled up since Create
			return err
		}
	}
	if w.pieces.count == maxPieces {
		return fmt.Errorf("longer than %d bytes", int64(maxPieces+1)*pieceBlocks*layout.BlockSize)
	}
	w.unwatch()
	if w.spill.written > 0 {
		err = w.finishSpill()
	} else {
		clear(w.staging.bytes[w.filled:pieceBytes])
		w.staging, err = w.pieces.add(w.staging)
	}
	if w.filled = 0; w.spill.slow {
		w.staging.free()
		w.staging, w.spill.slow = newStaging(0), false
	}
	return err
}

// QueueMoved returns when the queue of writers for this drive last made progress, which is when a queued write
// last finished. It returns the zero time if none has. Callers use the time to tell a busy drive from a hung one.
// QueueMoved is safe for concurrent use.
//
// Writers queue in two cases. On a slow drive, the writers of chunks that have pieces take turns (see
// lane.takeTurn). On any drive, only a few writers at a time may write pieces (see queueDepth) or a partly filled
// buffer (see spill.go).
func (w *diskWriter) QueueMoved() time.Time {
	if at := w.disk.long.turned.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// Commit implements Writer.
func (w *diskWriter) Commit() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.staging == nil {
		return w.fail(errEnded)
	}
	defer w.abort() // releases the buffers, and after a failure also frees the pieces on the drive
	if w.err != nil {
		return w.err
	}
	if err := cmp.Or(w.pieces.stop(), w.ctx.Err()); err != nil {
		return w.fail(err)
	}
	if err := w.unspill(); err != nil {
		return w.fail(err)
	}
	if !w.moving {
		if err := w.disk.claim(w.id); err != nil {
			return w.fail(err)
		}
		defer w.disk.unclaim(w.id)
	}
	lane := &w.disk.short
	if w.pieces.count > 0 {
		lane = &w.disk.long
	}
	r := w.record()
	if err := lane.commits.add(r); err != nil {
		return w.fail(err)
	}
	w.pieces.table, w.emptied = nil, r.emptied // the pieces now belong to the committed chunk, so abort must not free them
	return nil
}

// record returns the chunk's record, which uses the staging buffer. The record's table, label and header are
// encoded later, once its position in a segment is known.
func (w *diskWriter) record() *record {
	h := header{id: w.id, labelSize: len(w.label), pieces: w.pieces.count, size: w.seq.Size}
	size := int(h.units()) * unitSize
	w.staging = w.staging.grow(size, w.filled)
	clear(w.staging.bytes[w.filled:size])
	return &record{header: h, label: w.label, body: &w.pieces, buf: w.staging.bytes[:size], moving: w.moving}
}

// Abort implements Writer.
func (w *diskWriter) Abort() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.abort()
}

func (w *diskWriter) abort() {
	if w.staging == nil {
		return
	}
	w.staging.free()
	w.staging = nil
	if w.err == nil {
		w.err = errEnded
	}
	w.unwatch()
	w.dropSpill()
	w.pieces.close()
}
