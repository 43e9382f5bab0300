package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/object/erasure"
)

// storeAgainPause is the least time before a failed rewrite is repeated. Nearly full drives may have space by then,
// because the other parts that the same fault has hit delete their first chunks.
const storeAgainPause = time.Second

// reachQuorum returns a part that has a write quorum of durable chunks, as safety rule 1 requires. p must not have
// been proposed. If drives failed while p was written, it may have only enough chunks to be read. reachQuorum then
// stores it again on the drives that work now, and deletes its first chunks.
func (s *Service) reachQuorum(ctx context.Context, p stored) (stored, error) {
	for try := 1; p.Layout.DurableCount() < p.place.WriteQuorum(p.Layout.Attempt); try++ {
		if try == maxPlacements {
			s.drop(ctx, p)
			err := fmt.Errorf("drives failed during each of %d writes: %w", try, erasure.ErrWriteQuorum)
			return stored{}, s.explainFull(ctx, p.Layout.Size, p.full, err)
		}
		again, err := s.storeAgain(ctx, p)
		lacksDrives := errors.Is(err, erasure.ErrWriteQuorum) || errors.Is(err, layout.ErrDrivesFull)
		if lacksDrives && try+1 < maxPlacements && tick.Sleep(ctx, storeAgainPause+rand.N(storeAgainPause)) == nil {
			continue
		}
		s.drop(ctx, p)
		if err != nil {
			return stored{}, fmt.Errorf("store the part again after a drive failed: %w", err)
		}
		s.cfg.Logger.InfoContext(ctx, "part written again because a drive failed during the upload", "upload", p.label.ref.ID, "part", p.label.number)
		p = again
	}
	return p, nil
}

// storeAgain reads a part from its chunks and writes it as a new attempt. An encrypted part is copied as
// ciphertext. As with storePlain, the result may lack the write quorum.
func (s *Service) storeAgain(ctx context.Context, p stored) (stored, error) {
	ctx = shares.Patient(ctx) // a timeout in the queue would waste a body that has been received completely
	// chunk readers use these copies instead of p, because they may still be running when p is modified below
	l, place := p.Layout, p.place
	chunks := erasure.Source{
		Scheme: l.Scheme,
		Size:   l.Size,
		Last:   (1<<len(l.Slots) - 1) &^ l.Durable,
		Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			drive, err := s.cfg.Holders.Drive(place.Drive(i)) // the drive that was written to, even if the slot has moved
			if err != nil {
				return nil, err
			}
			return drive.Open(ctx, l.Chunk(i), first, count)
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
	p.full = slices.Concat(p.full, again.full)
	return p, err
}
