package object

import (
	"errors"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// The chunks of a part can disappear during a long read: re-encoding replaces them with new ones, and draining a
// drive moves them to other drives. This file lets a rangeReader, which streams a byte range of an object,
// continue from the new location. A layout is the field of a part record that says where the chunks are. A piece
// is a byte range within one part.

// currentLayout returns the current layout of the part p. If the part has been deleted or replaced, or cannot be
// looked up, it returns p.Layout.
func (s *Service) currentLayout(upload layout.UploadID, p metadata.Part) layout.Layout {
	rows, err := s.cfg.Registry.PartRows(upload, int(p.Number)-1, 1)
	if err != nil || len(rows) == 0 {
		return p.Layout
	}
	if now := rows[0]; now.Number == p.Number && now.Size == p.Size && now.ETag == p.ETag && now.Salt == p.Salt {
		return now.Layout
	}
	return p.Layout
}

// relocate reports whether a read that failed with err should be retried. That is the case if too few chunks could
// be read, and one of these conditions holds:
//
//   - The part has been re-encoded.
//   - A chunk was not found after the reader had already returned data, so the chunk may have moved to another
//     drive.
//
// relocate then closes the open chunks, so that the next read uses the current layout. It allows only one retry at
// each offset.
func (r *rangeReader) relocate(err error) bool {
	if !errors.Is(err, erasure.ErrTooFewShards) || r.ctx.Err() != nil || r.relocated && r.relocatedAt == r.offset {
		return false
	}
	next := r.object.pieces(r.run, r.offset, 1)
	if len(next) == 0 { // the failed piece had returned all its bytes
		return false
	}
	p := next[0]
	now := r.object.service.currentLayout(p.upload, p.part)
	if moved := r.begun && errors.Is(err, chunkstore.ErrNotFound); !moved && now.Attempt == p.part.Layout.Attempt {
		return false
	}
	_ = r.drop() // the data was verified as it was read, so a close error does not matter
	r.relocated, r.relocatedAt, r.stepReserved, r.widest = true, r.offset, false, wider(r.widest, now.Scheme)
	return true
}

// located returns p with the current layout of its part. Until relocate has allowed a retry for this read, it
// skips the lookup and returns p unchanged.
func (r *rangeReader) located(p piece) piece {
	if r.relocated {
		p.part.Layout = r.object.service.currentLayout(p.upload, p.part)
	}
	return p
}

// widestIn returns the wider of a scheme and those of a run's parts.
func widestIn(run metadata.PartRun, widest layout.Scheme) layout.Scheme {
	for i := range run.Parts {
		widest = wider(widest, run.Parts[i].Layout.Scheme)
	}
	return widest
}

// wider returns a scheme that has as many data shards as the larger of a.Data and b.Data, and as many parity
// shards as the larger of a.Parity and b.Parity. The reader uses it to size its memory reservation.
func wider(a, b layout.Scheme) layout.Scheme {
	return layout.Scheme{Data: max(a.Data, b.Data), Parity: max(a.Parity, b.Parity)}
}
