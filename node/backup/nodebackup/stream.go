package nodebackup

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// A node sends chunks as a series of records, in the order in which its drives read them fastest:
//
//	recordChunk, a chunkHeader (little-endian), the label; then for each block either
//	    recordFrame and the block with the checksum that the drive keeps, or
//	    recordFailed, which abandons the chunk
//	recordEnd
//
// A chunk that the node does not have is left out.
const (
	recordChunk  = 'C'
	recordFrame  = 'F'
	recordFailed = 'X'
	recordEnd    = 'E'
)

type chunkHeader struct {
	ID        layout.ChunkID
	Size      int64
	LabelSize uint16
	LabelCRC  uint32 // IEEE
}

var errBadStream = errors.New("the node sent a damaged stream of chunks")

// SendChunks writes those of the chunks that can be read from any of the drives.
func SendChunks(ctx context.Context, w io.Writer, drives []*chunkstore.Disk, ids []layout.ChunkID) error {
	out := bufio.NewWriterSize(w, 256<<10)
	frame := make([]byte, 1+chunkstore.MaxFrameSize)
	sent := map[layout.ChunkID]bool{}
	for _, d := range drives {
		here := slices.DeleteFunc(slices.Clone(ids), func(id layout.ChunkID) bool { _, found := d.Size(id); return !found })
		d.SortByPosition(here)
		for _, id := range here {
			if sent[id] {
				continue
			}
			var err error
			if sent[id], err = sendChunk(ctx, out, d, id, frame); err != nil || ctx.Err() != nil {
				return errors.Join(err, ctx.Err())
			}
		}
	}
	return errors.Join(out.WriteByte(recordEnd), out.Flush())
}

// sendChunk returns an error only if it cannot write.
func sendChunk(ctx context.Context, out *bufio.Writer, d *chunkstore.Disk, id layout.ChunkID, frame []byte) (whole bool, _ error) {
	info, err := d.Stat(ctx, id)
	if err != nil {
		return false, nil
	}
	r, err := d.Open(ctx, id, 0, -1)
	if err != nil {
		return false, nil
	}
	defer r.Close()
	frames, ok := r.(chunkstore.FrameReader)
	if !ok {
		return false, errors.ErrUnsupported
	}
	header, err := binary.Append([]byte{recordChunk}, binary.LittleEndian, chunkHeader{id, info.Size, uint16(len(info.Label)), crc32.ChecksumIEEE(info.Label)})
	if err == nil {
		_, err = out.Write(append(header, info.Label...))
	}
	for left := info.Size; left > 0 && err == nil; left -= layout.BlockSize {
		n, failed := frames.NextFrame(frame[1:])
		if failed != nil {
			return false, out.WriteByte(recordFailed)
		}
		frame[0] = recordFrame
		_, err = out.Write(frame[:1+n])
	}
	return true, err
}

// chunkStream reads what SendChunks wrote.
type chunkStream struct {
	in    *bufio.Reader
	frame []byte
}

func newChunkStream(r io.Reader) *chunkStream {
	return &chunkStream{bufio.NewReaderSize(r, 256<<10), make([]byte, chunkstore.MaxFrameSize)}
}

// next returns the next chunk, whose blocks must then be read, or io.EOF.
func (s *chunkStream) next() (chunkstore.Info, error) {
	var h chunkHeader
	switch record, err := s.in.ReadByte(); {
	case err != nil:
		return chunkstore.Info{}, cutOff(err)
	case record == recordEnd:
		return chunkstore.Info{}, io.EOF
	case record != recordChunk:
		return chunkstore.Info{}, errBadStream
	}
	if err := binary.Read(s.in, binary.LittleEndian, &h); err != nil {
		return chunkstore.Info{}, cutOff(err)
	}
	label := make([]byte, h.LabelSize)
	if _, err := io.ReadFull(s.in, label); err != nil {
		return chunkstore.Info{}, cutOff(err)
	}
	if h.Size <= 0 || len(label) > chunkstore.MaxLabelSize || crc32.ChecksumIEEE(label) != h.LabelCRC {
		return chunkstore.Info{}, errBadStream
	}
	return chunkstore.Info{ID: h.ID, Size: h.Size, Label: label}, nil
}

// blocks passes the verified blocks of a chunk to write. It returns false if the node abandoned the chunk.
func (s *chunkStream) blocks(info chunkstore.Info, write func(block []byte) error) (whole bool, _ error) {
	seal := chunkstore.NewSeal(info.ID)
	for n, left := int64(0), info.Size; left > 0; n, left = n+1, left-layout.BlockSize {
		switch record, err := s.in.ReadByte(); {
		case err != nil:
			return false, cutOff(err)
		case record == recordFailed:
			return false, nil
		case record != recordFrame:
			return false, errBadStream
		}
		frame := s.frame[:min(left, layout.BlockSize)+chunkstore.ChecksumSize]
		if _, err := io.ReadFull(s.in, frame); err != nil {
			return false, cutOff(err)
		}
		block, err := seal.Payload(n, frame)
		if err != nil {
			return false, fmt.Errorf("%w: %w", errBadStream, err)
		}
		if err := write(block); err != nil {
			return false, err
		}
	}
	return true, nil
}

func cutOff(err error) error {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("%w: the connection to the node was lost: %w", admin.ErrUnavailable, err)
}
