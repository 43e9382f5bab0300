package peer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// records parses the stream in which a chunk is sent between nodes. The stream is a sequence of records, which are
// unrelated to part records. Each record starts with a 4-byte head. There are three kinds:
//
//   - In a block record, the head is the size of the block's payload. The block's frame follows, which is its
//     payload and checksum.
//   - An end record has the head headEnd, followed by the number of blocks. It completes the stream.
//   - A failure record has the head headFailure, followed by an error code and text. It ends the stream early.
//
// See "Messages" in DESIGN.md.
type records struct {
	r       io.Reader
	seal    chunkstore.Seal
	first   int64 // number of the stream's first block within the chunk
	blocks  int64 // blocks read so far
	head    [headSize]byte
	started bool
	ahead   []byte // bytes that follow the head of an end or failure record, if records.run has already read them
}

// errEndOfRecords reports that the stream is complete.
var errEndOfRecords = errors.New("end of records")

// begin reads the head of the next record into r.head, unless it is there already.
func (r *records) begin() error {
	if r.started {
		return nil
	}
	if err := r.fill(r.head[:]); err != nil {
		return err
	}
	r.started = true
	return nil
}

// next returns the payload size of the next block, which the caller must then read with records.frame or
// records.payload. At a valid end record it returns errEndOfRecords, and at a failure record it returns the peer's
// error.
func (r *records) next() (int, error) {
	if err := r.begin(); err != nil {
		return 0, err
	}
	switch head := binary.LittleEndian.Uint32(r.head[:]); {
	case head == headEnd:
		return 0, r.end()
	case head == headFailure:
		return 0, r.failure()
	case head < 1 || head > layout.BlockSize:
		return 0, fmt.Errorf("record head %#x: %w", head, ErrBadRequest)
	default:
		return int(head), nil
	}
}

// frame reads the frame of a block into the start of buf, without verifying it. `size` is the size of the block's
// payload. buf must have headSize bytes of spare capacity after the frame. If the head of the next record has
// begun to arrive, the method reads that head too, which saves a system call.
//
// If that head has not begun to arrive, the method returns without waiting for it. buf may be a drive's write
// buffer, which the drive cannot release until the method returns. Waiting would let a slow sender tie up that
// buffer.
func (r *records) frame(buf []byte, size int) error {
	const _ = uint(chunkstore.FrameSpare - headSize)
	n := size + chunkstore.ChecksumSize
	got, err := io.ReadAtLeast(r.r, buf[:n+headSize], n)
	if err != nil {
		return noEOF(err)
	}
	r.blocks++
	if r.started = got > n; !r.started {
		return nil
	}
	return r.fill(r.head[copy(r.head[:], buf[n:got]):])
}

// payload reads a block's payload of the given size directly into buf, and verifies its checksum. It also reads
// the head of the next record.
func (r *records) payload(buf []byte, size int) error {
	var tail [chunkstore.ChecksumSize + headSize]byte
	if err := r.fill(buf[:size]); err != nil {
		return err
	}
	if err := r.fill(tail[:]); err != nil {
		return err
	}
	copy(r.head[:], tail[chunkstore.ChecksumSize:])
	r.blocks++
	return r.seal.Verify(r.first+r.blocks-1, buf[:size], tail[:])
}

// run reads blocks into buf, verifies them, and appends their payloads to dst. It always waits for the first
// block. It reads each further block only if that block has begun to arrive and fits in buf. buf needs
// layout.BlockBufferSize bytes for each block. left is the maximum number of blocks remaining in the stream, or -1
// if that is unknown.
func (r *records) run(buf []byte, left int64, dst [][]byte) ([][]byte, error) {
	const size = chunkstore.MaxFrameSize + headSize // a frame and the head of the next record
	const _ = uint(layout.BlockBufferSize - size - endSize)
	if fit := int64(len(buf) / layout.BlockBufferSize); left < 0 || left > fit {
		buf = buf[:fit*size] // limit the reads to whole blocks, so that buf never ends in the middle of one
	} else {
		buf = buf[:left*size+endSize]
	}
	for begin, filled := 0, 0; ; {
		n, err := r.next()
		if err != nil {
			return dst, err
		}
		end := begin + n + chunkstore.ChecksumSize + headSize
		if end > len(buf) {
			return dst, fmt.Errorf("block %d is one too many: %w", r.first+r.blocks, ErrBadRequest)
		}
		if filled < end {
			got, err := io.ReadAtLeast(r.r, buf[filled:], end-filled)
			if filled += got; err != nil {
				return dst, noEOF(err)
			}
		}
		payload := buf[begin : begin+n]
		if err := r.seal.Verify(r.first+r.blocks, payload, buf[begin+n:]); err != nil {
			return dst, err
		}
		dst = append(dst, payload)
		r.blocks++
		begin = end
		copy(r.head[:], buf[end-headSize:])
		if filled == begin {
			return dst, nil
		}
		if r.complete() || r.failed() {
			r.ahead = bytes.Clone(buf[begin:filled])
			return dst, nil
		}
	}
}

// fill fills b, first from r.ahead and then from the stream.
func (r *records) fill(b []byte) error {
	n := copy(b, r.ahead)
	r.ahead = r.ahead[n:]
	if n == len(b) {
		return nil
	}
	_, err := io.ReadFull(r.r, b[n:])
	return noEOF(err)
}

func (r *records) end() error {
	var b [endSize]byte
	if err := r.fill(b[:]); err != nil {
		return err
	}
	if err := r.seal.Verify(endNumber, b[:8], b[8:]); err != nil {
		return fmt.Errorf("checksum of the end: %w", ErrBadRequest)
	}
	if n := binary.LittleEndian.Uint64(b[:8]); n != uint64(r.blocks) || len(r.ahead) > 0 {
		return fmt.Errorf("%d blocks arrived of %d, and %d bytes more: %w", r.blocks, n, len(r.ahead), ErrBadRequest)
	}
	return errEndOfRecords
}

// complete reports whether the next record is the end record.
func (r *records) complete() bool { return binary.LittleEndian.Uint32(r.head[:]) == headEnd }

// failed reports whether the next record is a failure record.
func (r *records) failed() bool { return binary.LittleEndian.Uint32(r.head[:]) == headFailure }

func (r *records) failure() error {
	var size [1]byte
	if err := r.fill(size[:]); err != nil {
		return err
	}
	code := make([]byte, int(size[0])+2)
	if err := r.fill(code); err != nil {
		return err
	}
	length := int(binary.LittleEndian.Uint16(code[size[0]:]))
	if length > maxErrorText {
		return fmt.Errorf("error text of %d bytes: %w", length, ErrBadRequest)
	}
	text := make([]byte, length)
	if err := r.fill(text); err != nil {
		return err
	}
	return errorOf(string(code[:size[0]]), string(text))
}

// noEOF converts io.EOF to io.ErrUnexpectedEOF, because a stream is only complete after its end record.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
