package object

import (
	"errors"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
)

// A read can outlast the chunks that it was opened with: re-encoding gives a part new ones, and a drain
// moves them to other drives.

// partRows reads part records from this node's copy of the registry. Chunks are deleted a grace period
// after their record has changed, so that copy is recent enough.
type partRows interface {
	PartRows(upload layout.UploadID, after, limit int) ([]metadata.Part, error)
}

var _ partRows = (*metadata.Raft)(nil)

// currentLayout returns where a part is stored now. If it has been deleted or replaced, that is
// where it was.
func (s *Service) currentLayout(upload layout.UploadID, p metadata.Part) layout.Layout {
	registry, ok := s.cfg.Registry.(partRows)
	if !ok {
		return p.Layout
	}
	rows, err := registry.PartRows(upload, int(p.Number)-1, 1)
	if err != nil || len(rows) == 0 {
		return p.Layout
	}
	if now := rows[0]; now.Number == p.Number && now.Size == p.Size && now.ETag == p.ETag && now.Salt == p.Salt {
		return now.Layout
	}
	return p.Layout
}

// relocate reports whether a read that has failed can continue with other chunks, and prepares that.
// It does so only once for each offset.
func (r *rangeReader) relocate(err error) bool {
	if !errors.Is(err, erasure.ErrTooFewShards) || r.ctx.Err() != nil || r.relocated && r.relocatedAt == r.offset {
		return false
	}
	p := r.object.pieces(r.offset, 1)[0]
	now := r.object.service.currentLayout(p.upload, p.part)
	if moved := r.begun && errors.Is(err, chunkstore.ErrNotFound); !moved && now.Attempt == p.part.Layout.Attempt {
		return false
	}
	_ = r.drop() // what was read is verified
	r.relocated, r.relocatedAt, r.roomy, r.widest = true, r.offset, false, wider(r.widest, now.Scheme)
	return true
}

// located returns a piece with its current layout, once a part of the object has been found to change.
func (r *rangeReader) located(p piece) piece {
	if r.relocated {
		p.part.Layout = r.object.service.currentLayout(p.upload, p.part)
	}
	return p
}

// wider returns a scheme with as many data and parity shards as either has.
func wider(a, b layout.Scheme) layout.Scheme {
	return layout.Scheme{Data: max(a.Data, b.Data), Parity: max(a.Parity, b.Parity)}
}
