package object

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
)

// Consecutive pieces of small parts, such as appends, are read as one batch, and reach the client in one write.

// countBatch returns how many of the first pieces can be read as a batch. run is as in piece.
func countBatch(pieces []piece, run int) (n int) {
	left := erasure.SmallBatchSpace(run)
	for ; n < min(len(pieces), chunkstore.MaxFirstBlocks); n++ {
		l := &pieces[n].part.Layout
		space, small := erasure.SmallSpace(l.Scheme, l.Size)
		if left -= space; !small || left < 0 {
			break
		}
	}
	return n
}

// openPieces opens one piece, or a batch of them. It fails only if the first piece cannot be read.
func (s *Service) openPieces(ctx context.Context, pieces []piece) (payload, error) {
	if len(pieces) == 1 {
		return s.openPiece(ctx, pieces[0])
	}
	b := &batchPayload{batch: s.cfg.Engine.ReadSmall(ctx, s.smallParts(pieces), s.fetchSmall)}
	// The plaintext moves to the front of the buffer. It is never longer than its part's space.
	data, end, start := b.batch.Data, 0, 0
	for i := range pieces {
		p := &pieces[i]
		out, stored := data[end:][:p.length], data[start:][:p.part.Layout.Size]
		switch {
		case !b.batch.Read[i]:
			b.err = fill(out)(s.openPiece(ctx, *p))
		case p.part.Sealed():
			b.err = fill(out)(openSealed(*p, func(want piece) (io.ReadCloser, error) {
				return io.NopCloser(bytes.NewReader(stored[want.offset:][:want.length])), nil
			}))
		default:
			copy(out, stored[p.offset:][:p.length])
		}
		if b.err != nil {
			break
		}
		space, _ := erasure.SmallSpace(p.part.Layout.Scheme, p.part.Layout.Size)
		end, start = end+len(out), start+space
	}
	if b.data = data[:end]; end == 0 {
		return nil, b.err
	}
	return b, nil
}

// fill returns a function that reads an opened piece into out, which has its length, and closes it.
func fill(out []byte) func(payload, error) error {
	return func(in payload, err error) error {
		if err != nil {
			return err
		}
		for err == nil {
			var block []byte
			block, err = in.Next()
			out = out[copy(out, block):]
		}
		if errors.Is(err, io.EOF) {
			if err = nil; len(out) > 0 {
				err = io.ErrUnexpectedEOF
			}
		}
		return errors.Join(err, in.Close())
	}
}

// smallParts finds the drives of the pieces. A drive that this node does not know is zero.
func (s *Service) smallParts(pieces []piece) []erasure.SmallPart {
	view, parts := s.cfg.Holders.View(), make([]erasure.SmallPart, len(pieces))
	for i := range pieces {
		l := pieces[i].part.Layout
		parts[i] = erasure.SmallPart{Source: s.rankChunks(l), Attempt: l.Attempt, Drives: make([]layout.DriveID, len(l.Slots))}
		group, _ := view.GroupOf(l)
		for chunk, slot := range l.Slots {
			if int(slot) < len(group.Slots) {
				parts[i].Drives[chunk] = group.Slots[slot]
			}
		}
	}
	return parts
}

// fetchSmall is an erasure.FetchFunc.
func (s *Service) fetchSmall(ctx context.Context, id layout.DriveID, ids []layout.ChunkID, buf []byte, found func(int, []byte)) {
	if id.IsZero() {
		return
	}
	if drive, err := s.cfg.Holders.Drive(id); err == nil {
		chunkstore.ReadFirstBlocks(ctx, drive, ids, buf, found)
	}
}

// batchPayload returns the pieces of a batch that precede the first unreadable one, and then the error of that.
type batchPayload struct {
	batch *erasure.SmallBatch
	data  []byte
	err   error
}

func (b *batchPayload) Next() (data []byte, err error) {
	if data, b.data = b.data, nil; data != nil {
		return data, nil
	}
	b.batch.Release()
	return nil, cmp.Or(b.err, io.EOF)
}

// Close leaves the buffer alone, because the result of Next may still be in use.
func (*batchPayload) Close() error { return nil }
