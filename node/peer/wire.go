package peer

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// This file defines the formats of the peer protocol. Chunks are transferred on a chunk connection, which is
// upgraded from HTTP. A chunk's label is the metadata that is stored with it. A chunkstore.Seal computes checksums
// that cover the chunk ID and a block number as well as the data. The label and the record that ends a stream are
// not blocks, so their checksums use the reserved block numbers chunkstore.LabelNumber and endNumber.

// MaxCallSize limits the size of a Call's request and of its response, in bytes.
const MaxCallSize = 8 << 20

// These constants are part of the protocol and must not change. "Messages" in DESIGN.md shows the HTTP routes and
// the formats of the messages.
const (
	chunkPath   = "/v1/chunk/"
	statPath    = "/v1/stat/"
	listPath    = "/v1/list/"
	callPath    = "/v1/call/"
	invitedPath = "/v1/invited"
	raftPath    = "/v1/raft"
	raftUpgrade = "partstore-raft"

	streamPath    = "/v1/chunks"
	streamUpgrade = "partstore-chunks"

	headerNode        = "Partstore-Node"         // the ID of the responding node
	headerError       = "Partstore-Error"        // the code of a protocol error or a drive's error
	headerRemoteError = "Partstore-Remote-Error" // the code of a Handler's error

	// A chunk is sent as a stream of records, one for each block and one at the end. A record begins with its
	// head, a little-endian uint32. The head is either the payload size of a block or one of the following values.
	headEnd     = 1 << 31   // the stream is complete; the block count and its checksum follow
	headFailure = 1<<31 + 1 // no more blocks will come; an error code and text follow
	headAgreed  = 1<<31 + 2 // response to a write: the drive has accepted the label and awaits the blocks
	headDone    = 1<<31 + 3 // response to a write: the chunk is committed

	headSize      = 4
	endSize       = 8 + chunkstore.ChecksumSize        // size of the end record, without its head
	maxRecordSize = headSize + chunkstore.MaxFrameSize // size of the record of a full block
	maxListPage   = 1000
	maxErrorText  = 1024

	endNumber = chunkstore.LabelNumber - 2 // used as the block number in the end record's checksum
)

// A chunkRequest is the first message of every read or write on a chunk connection.
type chunkRequest struct {
	op           byte
	drive        layout.DriveID
	chunk        layout.ChunkID
	first, count int64 // the range of blocks for opRead; a negative count means all remaining blocks
}

const (
	opRead   = 1
	opWrite  = 2 // write a chunk in one message; the server does not send headAgreed
	opStream = 3 // write a chunk of unknown length as a stream

	// repairWrite is the count of a write that may use reserved space; see chunkstore.MarkRepair. Other writes have 0.
	repairWrite = 1 << 62

	requestSize = 1 + 16 + 16 + 1 + 8 + 8
)

func (r chunkRequest) append(dst []byte) []byte {
	dst = append(append(dst, r.op), r.drive[:]...)
	dst = append(append(dst, r.chunk.Attempt[:]...), r.chunk.Index)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(r.first))
	return binary.LittleEndian.AppendUint64(dst, uint64(r.count))
}

func parseChunkRequest(b *[requestSize]byte) (chunkRequest, error) {
	r := chunkRequest{
		op:    b[0],
		drive: layout.DriveID(b[1:17]),
		chunk: layout.ChunkID{Attempt: layout.AttemptID(b[17:33]), Index: b[33]},
		first: int64(binary.LittleEndian.Uint64(b[34:])),
		count: int64(binary.LittleEndian.Uint64(b[42:])),
	}
	if r.op < opRead || r.op > opStream || r.first < 0 || r.op != opRead && (r.first != 0 || r.count&^repairWrite != 0) {
		return r, fmt.Errorf("chunk request %x: %w", b[:], ErrBadRequest)
	}
	return r, nil
}

// appendLabel appends a chunk's label, with its size and checksum. In a write, the label precedes the blocks.
func appendLabel(dst []byte, seal chunkstore.Seal, label []byte) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(label)))
	return seal.AppendChecksum(append(dst, label...), chunkstore.LabelNumber, label)
}

func readLabel(r io.Reader, seal chunkstore.Seal) ([]byte, error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := int(binary.LittleEndian.Uint16(head[:]))
	if size > chunkstore.MaxLabelSize {
		return nil, fmt.Errorf("label of %d bytes: %w", size, ErrBadRequest)
	}
	b := make([]byte, size+chunkstore.ChecksumSize)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	return b[:size], seal.Verify(chunkstore.LabelNumber, b[:size], b[size:])
}

// appendHead appends the head of a block's record, which states the size of the block's payload. The payload and
// its checksum must follow the head.
func appendHead(dst []byte, size int) []byte {
	return binary.LittleEndian.AppendUint32(dst, uint32(size))
}

// appendEnd appends the end record, which marks a stream as complete and states its number of blocks.
func appendEnd(dst []byte, seal chunkstore.Seal, blocks int64) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, headEnd)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(blocks))
	return seal.AppendChecksum(dst, endNumber, dst[len(dst)-8:])
}

func appendFailure(dst []byte, err error) []byte {
	code, _ := codeOf(err)
	text := err.Error()
	text = text[:min(len(text), maxErrorText)]
	dst = binary.LittleEndian.AppendUint32(dst, headFailure)
	dst = append(append(dst, byte(len(code))), code...)
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(text)))
	return append(dst, text...)
}

// infoHeadSize is the size of the fixed fields of an encoded chunkstore.Info: attempt ID, chunk index, chunk size
// and label size. The label follows them.
const infoHeadSize = 16 + 1 + 8 + 2

func appendInfo(dst []byte, info chunkstore.Info) []byte {
	dst = append(append(dst, info.ID.Attempt[:]...), info.ID.Index)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(info.Size))
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(info.Label)))
	return append(dst, info.Label...)
}

// parseInfos parses a sequence of Infos that appendInfo has encoded.
func parseInfos(b []byte) ([]chunkstore.Info, error) {
	var infos []chunkstore.Info
	for len(b) > 0 {
		if len(b) < infoHeadSize {
			return nil, fmt.Errorf("chunk info of %d bytes: %w", len(b), ErrBadRequest)
		}
		info := chunkstore.Info{
			ID:   layout.ChunkID{Attempt: layout.AttemptID(b[:16]), Index: b[16]},
			Size: int64(binary.LittleEndian.Uint64(b[17:])),
		}
		size := int(binary.LittleEndian.Uint16(b[25:]))
		b = b[infoHeadSize:]
		if info.Size < -1 || size > chunkstore.MaxLabelSize || size > len(b) {
			return nil, fmt.Errorf("chunk info with a label of %d bytes: %w", size, ErrBadRequest)
		}
		if size > 0 {
			info.Label = b[:size:size]
		}
		infos = append(infos, info)
		b = b[size:]
	}
	return infos, nil
}
