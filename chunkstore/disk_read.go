package chunkstore

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are stored in files called segments, and an in-memory index says where each chunk is. Each block is
// stored as a frame: the payload followed by a checksum. A chunk consists of any number of pieces, of eight frames
// each, and one record. The record holds the last frames, a table of the positions of the pieces, the chunk's
// label (opaque metadata from the writer) and a header. doc.go describes the format.

// chunk is a reader's handle on a committed chunk. Until release is called, the data stays readable at the
// locations in the handle, even if compaction moves the chunk to other segments. If the chunk is deleted or
// replaced, however, its data may be freed while the handle is still in use.
type chunk struct {
	entry
	table    []place
	segments []*segment // the segments that hold the chunk, except any whose file is missing or unusable
}

// acquire looks up a chunk and registers a reader with each of its segments, which keeps those files readable. The
// caller must release the chunk.
func (d *Disk) acquire(id layout.ChunkID) (chunk, error) {
	d.mu.RLock()
	e, found := d.index.find(id)
	if !found {
		d.mu.RUnlock()
		return chunk{}, d.notFoundError()
	}
	defer d.mu.RUnlock()
	c := chunk{entry: e, table: d.index.table(e)}
	c.add(d.segments[e.at.segment])
	c.addPieces(d.segments)
	return c, nil
}

func (c *chunk) addPieces(segments map[uint32]*segment) {
	last := c.at.segment
	for _, p := range c.table {
		if p.segment == last {
			continue
		}
		if s, _ := c.segment(p.segment); s == nil {
			c.add(segments[p.segment])
		}
		last = p.segment
	}
}

func (c *chunk) add(s *segment) {
	if s != nil {
		s.acquire()
		c.segments = append(c.segments, s)
	}
}

func (c *chunk) segment(number uint32) (*segment, error) {
	for _, s := range c.segments {
		if s.number == number {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no segment %s: %w", segmentName(number), ErrCorrupt)
}

func (c *chunk) release() {
	for _, s := range c.segments {
		s.release()
	}
	c.segments = nil
}

// explainReadError returns the error to report after a read of the chunk e has failed with err. If the chunk was
// deleted or replaced during the read, err is misleading, so the result is an error that says what happened. In
// all other cases the result is err.
func (d *Disk) explainReadError(e entry, err error) error {
	d.mu.RLock()
	now, found := d.index.find(e.id)
	d.mu.RUnlock()
	switch {
	case !found:
		return d.notFoundError()
	case now.sequence != e.sequence:
		return fmt.Errorf("%w: the chunk was replaced during the read", ErrUnavailable)
	}
	return err
}

// Stat implements Store.
func (d *Disk) Stat(ctx context.Context, id layout.ChunkID) (Info, error) {
	info, err := d.stat(ctx, id)
	if err != nil {
		return Info{}, fmt.Errorf("stat chunk %s: %w", id, err)
	}
	return info, nil
}

func (d *Disk) stat(ctx context.Context, id layout.ChunkID) (Info, error) {
	if err := ctx.Err(); err != nil {
		return Info{}, err
	}
	c, err := d.acquire(id)
	if err != nil {
		return Info{}, err
	}
	defer c.release()
	label, err := c.label()
	if err != nil {
		return Info{}, d.explainReadError(c.entry, err)
	}
	return Info{ID: id, Size: c.size, Label: label}, nil
}

// label reads and verifies the table, label and header at the end of the record, and returns the label. It
// verifies the table and the header on the drive even though the index has copies of both, because the index may
// have to be rebuilt from the drive when the store is next opened.
func (c *chunk) label() ([]byte, error) {
	table, label, err := c.readTail()
	if err == nil && !slices.Equal(table, c.table) {
		err = fmt.Errorf("table of another chunk: %w", ErrCorrupt)
	}
	return label, err
}

// readTail reads the table, label and header at the end of the record. It verifies their checksums and that the
// header matches c. It does not compare the table with c.table.
func (c *chunk) readTail() (table []place, label []byte, err error) {
	s, err := c.segment(c.at.segment)
	if err != nil {
		return nil, nil, err
	}
	size := c.tail()
	b := make([]byte, size)
	end := c.at.unit + c.units()
	if err := s.readAt(b, int64(end)*unitSize-size); err != nil {
		return nil, nil, err
	}
	h, first, err := parseHeader(b[size-headerSize:], s.salt, end-1)
	if err != nil {
		return nil, nil, err
	}
	if h != c.header || first != c.at.unit {
		return nil, nil, fmt.Errorf("header of another chunk: %w", ErrCorrupt)
	}
	return c.parseTail(b)
}

// Open implements Store. It does not read from the drive, because the index has the locations of the blocks.
func (d *Disk) Open(ctx context.Context, id layout.ChunkID, first, count int64) (Reader, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("open chunk %s: %w", id, err)
	}
	if first < 0 {
		return nil, fmt.Errorf("open chunk %s: block %d", id, first)
	}
	c, err := d.acquire(id)
	if err != nil {
		return nil, fmt.Errorf("open chunk %s: %w", id, err)
	}
	end := blockCount(c.size)
	if count >= 0 && count < end-first {
		end = first + count
	}
	r := &diskReader{disk: d, ctx: ctx, chunk: c, seal: NewSeal(id), next: first, end: end, requested: first}
	if d.medium.get() != vfs.Fast {
		r.beginReadAhead()
	}
	return r, nil
}

var _ RunReader = (*diskReader)(nil)

// diskReader reads a range of blocks of a chunk. The field `next` is the number of the next block to read, and
// `end` is the number of the first block after the range.
type diskReader struct {
	disk      *Disk
	ctx       context.Context // limits the lifetime of the reader; see Store.Open
	chunk     chunk
	seal      Seal
	next, end int64
	closed    bool
	windowed  bool  // the reader asks the kernel to read its blocks ahead of time; see readahead.go
	requested int64 // number of the first block that the kernel has not yet been asked to read ahead
	singly    int64 // the blocks before this one are read one at a time, because reading them together has failed
}

// Next implements Reader. It reads the payload straight into buf.
func (r *diskReader) Next(buf []byte) (int, error) {
	return r.read(func(s *segment, offset int64, size int) (int, error) {
		var sum [ChecksumSize]byte
		if err := r.readAt(s, buf[:size], offset); err != nil {
			return 0, err
		}
		if err := s.readAt(sum[:], offset+int64(size)); err != nil {
			return 0, err
		}
		return size, r.seal.Verify(r.next, buf[:size], sum[:])
	})
}

// NextRun implements RunReader. It returns only blocks that are adjacent on the drive, and stops before a damaged
// block, which the next call reports.
func (r *diskReader) NextRun(buf []byte, dst [][]byte) ([][]byte, error) {
	size, err := r.NextFrames(buf, len(buf)/layout.BlockBufferSize)
	for frame := range slices.Chunk(buf[:size], MaxFrameSize) {
		dst = append(dst, frame[:len(frame)-ChecksumSize])
	}
	return dst, err
}

// NextFrames is like NextFrame, but reads up to limit frames into buf, without gaps, and returns their total size. It stops
// where NextRun does.
func (r *diskReader) NextFrames(buf []byte, limit int) (int, error) {
	n := min(int64(limit), r.end-r.next, r.chunk.adjacentFrames(r.next))
	if n > 1 && r.next >= r.singly && !r.closed && r.ctx.Err() == nil {
		if size := r.readTogether(buf, n); size > 0 {
			return size, nil
		}
		r.singly = r.next + n // a drive can take seconds for each attempt at a bad sector
	}
	return r.NextFrame(buf)
}

// readTogether reads the next n frames, which must be adjacent, with one system call. It returns the size of those
// before the first that fails verification, or 0 if the read fails.
func (r *diskReader) readTogether(buf []byte, n int64) (size int) {
	at, offset := r.chunk.locate(r.next)
	s, err := r.chunk.segment(at.segment)
	if err != nil {
		return 0
	}
	defer r.disk.observe("read", time.Now())
	r.readAhead()
	frames := buf[:(n-1)*MaxFrameSize+r.blockSize(r.next+n-1)+ChecksumSize]
	if r.readAt(s, frames, at.offset()+offset) != nil {
		return 0
	}
	for frame := range slices.Chunk(frames, MaxFrameSize) {
		if _, err := r.seal.Payload(r.next, frame); err != nil {
			break
		}
		size += len(frame)
		r.next++
	}
	return size
}

// NextFrame implements FrameReader.
func (r *diskReader) NextFrame(buf []byte) (int, error) {
	return r.read(func(s *segment, offset int64, size int) (int, error) {
		frame := buf[:size+ChecksumSize]
		if err := r.readAt(s, frame, offset); err != nil {
			return 0, err
		}
		_, err := r.seal.Payload(r.next, frame)
		return len(frame), err
	})
}

// read locates the next block, calls the given function to read and verify it, and advances the reader.
func (r *diskReader) read(block func(s *segment, offset int64, size int) (int, error)) (int, error) {
	if r.closed {
		return 0, fmt.Errorf("read chunk %s: %w", r.chunk.id, fs.ErrClosed)
	}
	if err := r.ctx.Err(); err != nil {
		return 0, fmt.Errorf("read chunk %s: %w", r.chunk.id, err)
	}
	if r.next >= r.end {
		return 0, io.EOF
	}
	defer r.disk.observe("read", time.Now())
	r.readAhead()
	at, offset := r.chunk.locate(r.next)
	n := 0
	s, err := r.chunk.segment(at.segment)
	if err == nil {
		n, err = block(s, at.offset()+offset, int(r.blockSize(r.next)))
	}
	if err != nil {
		return 0, fmt.Errorf("read chunk %s: %w", r.chunk.id, r.disk.explainReadError(r.chunk.entry, err))
	}
	r.next++
	return n, nil
}

func (r *diskReader) readAt(s *segment, b []byte, offset int64) error {
	return r.disk.queueRead(r.ctx, s, offset+int64(len(b)), func() error { return s.readAt(b, offset) })
}

// blockSize returns the payload size of block number n, in bytes.
func (r *diskReader) blockSize(n int64) int64 {
	return min(layout.BlockSize, r.chunk.size-n*layout.BlockSize)
}

// adjacentFrames returns the number of frames from block number n to the end of the piece or record that contains
// it. These frames are contiguous on the drive.
func (c *chunk) adjacentFrames(n int64) int64 {
	if n/pieceBlocks < int64(len(c.table)) {
		return pieceBlocks - n%pieceBlocks
	}
	return blockCount(c.size) - n
}

// locate returns the position of the piece or record that contains block number n, and the byte offset of the
// block's frame within it.
func (c *chunk) locate(n int64) (at place, offset int64) {
	if piece := n / pieceBlocks; piece < int64(len(c.table)) {
		return c.table[piece], n % pieceBlocks * MaxFrameSize
	}
	return c.at, (n - int64(len(c.table))*pieceBlocks) * MaxFrameSize
}

// Close implements Reader.
func (r *diskReader) Close() error {
	if !r.closed {
		r.closed = true
		r.chunk.release()
		if r.windowed {
			r.disk.ahead.readers.Add(-1)
		}
	}
	return nil
}
