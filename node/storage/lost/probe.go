package lost

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/storage/repair"
)

// verdict is the result of reading a part.
type verdict int

const (
	undecided verdict = iota // a drive that may have a good chunk did not respond
	readable
	unreadable
)

// probe reads a whole part as a client would. Counting damaged chunks is not enough: a part is
// readable if they are damaged in different stripes.
func (p *Parts) probe(ctx context.Context, part metadata.OwnedPart) verdict {
	l := part.Layout
	var unsure atomic.Bool
	r, err := p.cfg.Engine.Open(ctx, erasure.Source{
		Scheme: l.Scheme, Size: l.Size,
		Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			return p.open(ctx, l, i, first, count)
		},
		Report: func(i int, err error) {
			if errors.Is(err, chunkstore.ErrCorrupt) {
				p.cfg.Corrupt(repair.Suspect{Upload: part.Upload, Number: part.Number, Chunk: l.Chunk(i)})
			}
			if !isGone(err) && !errors.Is(err, erasure.ErrSlow) { // a slow chunk is asked again if it is needed
				unsure.Store(true)
			}
		},
	}, 0, l.Size)
	if err == nil {
		for err == nil {
			_, err = r.Next()
		}
		_ = r.Close() // it was only read
	}
	switch {
	case err == io.EOF:
		return readable
	case errors.Is(err, erasure.ErrTooFewShards) && !errors.Is(err, erasure.ErrSlow) && !unsure.Load():
		return unreadable
	}
	return undecided
}

func isGone(err error) bool {
	return errors.Is(err, chunkstore.ErrNotFound) || errors.Is(err, chunkstore.ErrCorrupt)
}

// open returns ErrNotFound only if every drive that could have chunk i lacks it, or is marked dead.
func (p *Parts) open(ctx context.Context, l layout.Layout, i int, first, count int64) (chunkstore.Reader, error) {
	group, known := p.cfg.Holders.View().GroupOf(l)
	if !known {
		return nil, chunkstore.ErrUnavailable
	}
	failure := chunkstore.ErrNotFound
	for _, id := range append([]layout.DriveID{group.Slots[l.Slots[i]]}, group.Formers(l.Slots[i])...) {
		if id.IsZero() {
			continue
		}
		drive, err := p.cfg.Holders.Drive(id)
		if err == nil {
			var r chunkstore.Reader
			if r, err = drive.Open(ctx, l.Chunk(i), first, count); err == nil {
				return r, nil
			}
		}
		if t, _ := p.cfg.Registry.LocalTopology(); !isGone(err) && t.DriveState(id).State != metadata.DriveDead {
			failure = err
		}
	}
	return nil, failure
}
