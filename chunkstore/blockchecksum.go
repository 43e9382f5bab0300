package chunkstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/partstore/partstore/internal/layout"
)

// A chunk is a sequence of blocks. On disk and on the network, each block is represented as a frame: the block's
// payload followed by a CRC-32C. These constants are part of the disk and wire formats and must not change.
const (
	// ChecksumSize is the size of a checksum, in bytes.
	ChecksumSize = 4
	// LabelNumber is used instead of a block number in the checksum of a chunk's label, the opaque metadata that
	// is stored with the chunk.
	LabelNumber = -1
	// MaxFrameSize is the size of the frame of a full block, in bytes.
	MaxFrameSize = layout.BlockSize + ChecksumSize
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Seal computes the checksums of one chunk; it has nothing to do with encryption. Each checksum covers the chunk
// ID and the block number as well as the payload. A block from another chunk or another position therefore fails
// verification, just as a block with a flipped bit does.
type Seal struct{ seed uint32 }

// NewSeal returns the Seal of a chunk.
func NewSeal(id layout.ChunkID) Seal {
	var b [17]byte
	copy(b[:], id.Attempt[:])
	b[16] = id.Index
	return Seal{crc32.Checksum(b[:], castagnoli)}
}

// AppendChecksum appends the checksum of block number n, or of the label if n
// is LabelNumber, to dst.
func (s Seal) AppendChecksum(dst []byte, n int64, payload []byte) []byte {
	return binary.LittleEndian.AppendUint32(dst, s.sum(n, payload))
}

// AppendFrame appends block number n as a frame to dst.
func (s Seal) AppendFrame(dst []byte, n int64, payload []byte) []byte {
	return s.AppendChecksum(append(dst, payload...), n, payload)
}

// Payload verifies the frame of block number n and returns its payload, which is a subslice of frame. If the frame
// is invalid, the error wraps ErrCorrupt.
func (s Seal) Payload(n int64, frame []byte) ([]byte, error) {
	size := len(frame) - ChecksumSize
	if size < 1 || size > layout.BlockSize {
		return nil, fmt.Errorf("frame of block %d has %d bytes: %w", n, len(frame), ErrCorrupt)
	}
	payload := frame[:size]
	return payload, s.Verify(n, payload, frame[size:])
}

// Verify checks the payload of block number n against the expected checksum, which is in the first ChecksumSize
// bytes of the checksum argument. Errors wrap ErrCorrupt.
func (s Seal) Verify(n int64, payload, checksum []byte) error {
	if binary.LittleEndian.Uint32(checksum) != s.sum(n, payload) {
		return fmt.Errorf("checksum of block %d: %w", n, ErrCorrupt)
	}
	return nil
}

// verify is like Verify, but for data other than a block, such as a label. The argument `what` names the data in
// the error message.
func (s Seal) verify(what string, number int64, data, checksum []byte) error {
	if binary.LittleEndian.Uint32(checksum) != s.sum(number, data) {
		return fmt.Errorf("checksum of the %s: %w", what, ErrCorrupt)
	}
	return nil
}

// sum returns the checksum of the chunk ID, number and data. number is a block number, or a negative constant such
// as LabelNumber if data is not a block.
func (s Seal) sum(number int64, data []byte) uint32 {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], uint64(number))
	return crc32.Update(crc32.Update(s.seed, castagnoli, b[:]), castagnoli, data)
}

// Sequence counts the blocks of a chunk as they are written. It checks that no block is empty or too large, and
// that every block except the last is full.
type Sequence struct {
	Blocks int64 // number of blocks so far, which is also the number of the next block
	Size   int64 // payload bytes so far
}

// Add counts a block of size payload bytes. It returns an error if the size is out of range or the previous block
// was not full.
func (s *Sequence) Add(size int) error {
	switch {
	case size < 1 || size > layout.BlockSize:
		return fmt.Errorf("block %d has %d bytes", s.Blocks, size)
	case s.Size != s.Blocks*layout.BlockSize:
		return fmt.Errorf("block %d follows a short one", s.Blocks)
	}
	s.Blocks++
	s.Size += int64(size)
	return nil
}

// FrameWriter is a Writer that also accepts blocks as frames. This lets a block from another node be stored with
// the checksum that the sender computed.
type FrameWriter interface {
	Writer
	// WriteFrame is like WriteBlock, but for a frame of size bytes. It calls read with a buffer of size+FrameSpare
	// bytes. read must put the frame at the start of the buffer, and may overwrite the rest.
	//
	// If read returns an error or the frame fails its checksum (ErrCorrupt), the frame is not stored and all later
	// calls of the Writer fail.
	WriteFrame(size int, read func(buf []byte) error) error
}

// FrameSpare is the number of extra bytes in the buffer that WriteFrame passes to its read function. They let a
// network receiver read a frame and the header of the next message with one system call.
const FrameSpare = 4

// RunWriter is a Writer that also accepts several blocks in one call.
type RunWriter interface {
	Writer
	// WriteRun is equivalent to calling WriteBlock for each block in order.
	WriteRun(blocks [][]byte) error
}

// RunReader is a Reader that can also return several blocks in one call.
type RunReader interface {
	Reader
	// NextRun reads the next blocks into buf, verifies them, and appends them to dst as subslices of buf. Each
	// block needs layout.BlockBufferSize bytes of buf.
	//
	// NextRun returns at least one block, or the error that Next would return. It may return fewer blocks than fit
	// into buf even if more blocks remain to be read.
	NextRun(buf []byte, dst [][]byte) ([][]byte, error)
}

// FrameReader is a Reader that also returns blocks as frames.
type FrameReader interface {
	Reader
	// NextFrame is like Next, but reads the whole frame into buf: the verified payload and its checksum. buf must
	// hold MaxFrameSize bytes.
	NextFrame(buf []byte) (int, error)
}
