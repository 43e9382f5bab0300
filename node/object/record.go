package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
)

// stored is a part whose chunks are durable, and that no record names yet.
type stored struct {
	metadata.Part
	place layout.Placement // of the chunks
	label label
}

// record has the registry make a part exist. If it refuses because slots changed hands while
// the part was written, the part is written anew, from the chunks there are: its client has
// nothing to send again. Before, renew may change whose part it is.
func (s *Service) record(ctx context.Context, p stored, propose func(metadata.Part) error, renew func(*label) error) error {
	for try := 1; ; try++ {
		if err := checkCommit(ctx); err != nil {
			s.drop(ctx, p) // no command has named this attempt
			return err
		}
		err := propose(p.Part)
		if !errors.Is(err, metadata.ErrSlotsMoved) || try == maxPlacements {
			s.dropRefused(ctx, p, err)
			return err
		}
		again := p
		renewErr := renew(&again.label)
		if renewErr == nil {
			again, renewErr = s.storeAgain(ctx, again)
		}
		s.dropRefused(ctx, p, err)
		if renewErr != nil {
			return errors.Join(err, renewErr)
		}
		s.cfg.Logger.InfoContext(ctx, "part written again because its placement changed during the upload", "upload", p.label.ref.ID, "part", p.label.number)
		p = again
	}
}

// sameOwner is for parts that stay whose they are.
func sameOwner(*label) error { return nil }

// storeAgain stores a part as a fresh attempt, by what its chunks hold: of a sealed part its
// sealed form.
func (s *Service) storeAgain(ctx context.Context, p stored) (stored, error) {
	l, place := p.Layout, p.place // the readers of chunks may outlast the change of p below
	chunks := erasure.Source{
		Scheme: l.Scheme,
		Size:   l.Size,
		Last:   (1<<len(l.Slots) - 1) &^ l.Durable,
		Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			store, err := s.cfg.Holders.Store(place.Store(i)) // whoever has the slot now has nothing of it
			if err != nil {
				return nil, err
			}
			return store.Open(ctx, l.Chunk(i), first, count)
		},
		Report: func(i int, err error) {
			s.logUnreadable(ctx, l.Chunk(i), err)
		},
	}
	body := &lazyBody{open: func() (io.ReadCloser, error) { return s.cfg.Engine.Open(ctx, chunks, 0, l.Size) }}
	defer body.close()
	again, err := s.storePlain(ctx, Payload{Body: body, Size: l.Size, source: erasure.Copy(l.Scheme, l.Size)}, p.label)
	if err == nil && !p.Sealed() && again.ETag != p.ETag {
		err = fmt.Errorf("the chunks of %s differ from the uploaded data", l.Attempt)
	}
	p.Layout, p.place = again.Layout, again.place
	return p, err
}

// dropRefused deletes the chunks of an attempt whose upload has ended, of an append that
// came too late, of one too few of whose chunks are where they belong, or of an object whose
// condition did not hold: upload IDs never come back, and what was refused stays so; no copy
// of the command still under way can be accepted. After any other error the record may
// exist, or may yet come to exist, and the chunks stay.
func (s *Service) dropRefused(ctx context.Context, p stored, err error) {
	final := func(refusal error) bool { return errors.Is(err, refusal) }
	if slices.ContainsFunc([]error{
		metadata.ErrUploadNotFound, metadata.ErrPosition, metadata.ErrNotAppendable, metadata.ErrPrecondition, metadata.ErrObjectNotFound,
		metadata.ErrSlotsMoved, metadata.ErrQuotaExceeded, metadata.ErrStubGone, metadata.ErrBucketIndexing,
		// Only PutObject and AppendObject are refused for these, and the registry remembers their refusals.
		metadata.ErrLockNotEnabled, metadata.ErrRetentionPast, metadata.ErrVersioned, metadata.ErrBucketRestoring, metadata.ErrFeedFull,
		metadata.ErrReplicaBucket, metadata.ErrNotReplica, metadata.ErrOtherSource, metadata.ErrReplicaDiverged, metadata.ErrHistoryDiverged,
	}, final) {
		s.drop(ctx, p)
	}
}

// drop deletes the chunks of an attempt that can never be committed.
func (s *Service) drop(ctx context.Context, p stored) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dropTimeout)
	defer cancel()
	for i := range p.Layout.Slots {
		if p.place.Store(i).IsZero() {
			continue
		}
		store, err := s.cfg.Holders.Store(p.place.Store(i))
		if err == nil {
			err = store.Delete(ctx, p.Layout.Chunk(i))
		}
		if err != nil && !errors.Is(err, chunkstore.ErrNotFound) {
			s.cfg.Logger.InfoContext(ctx, "cannot delete a chunk of a rejected write; garbage collection will free it", "chunk", p.Layout.Chunk(i), "err", err)
		}
	}
}
