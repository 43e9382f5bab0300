package backuprepair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
)

// partsAtOnce limits the unfinished parts of one request. They share their syncs and their Raft rounds.
const partsAtOnce = 32

// Store stores those parts of a stream that still need data, and frees their remnants.
func (s *Service) Store(ctx context.Context, body io.Reader) (admin.PartResults, error) {
	if err := s.catchUp(ctx); err != nil {
		return admin.PartResults{}, err
	}
	s.freeRemnants(ctx) // those that a hold or an interruption has left
	results, err := s.storeStream(s.withReserves(shares.Patient(ctx)), body)
	return admin.PartResults{Results: results, Hold: s.freeRemnants(ctx)}, err
}

// storeStream reads the next part while the earlier ones commit. Each is read straight into the memory that its write has
// reserved.
func (s *Service) storeStream(ctx context.Context, body io.Reader) ([]admin.PartResult, error) {
	stream := backuppart.NewReader(body)
	search := &chunkSearch{Service: s}
	discards := object.NewDiscardFilter(s.Registry)
	results := make([]admin.PartResult, admin.MaxRepairParts)
	var writes errgroup.Group
	writes.SetLimit(partsAtOnce)
	defer func() { _ = writes.Wait() }() // their errors are in results

	for i := 0; ; i++ {
		header, err := stream.Next()
		switch {
		case err == io.EOF:
			return results[:i], writes.Wait()
		case errors.Is(err, backuppart.ErrMalformed):
			return nil, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
		case err != nil:
			return nil, fmt.Errorf("%w: %w", admin.ErrUnavailable, err)
		case i == len(results):
			return nil, fmt.Errorf("%w: a request can have at most %d parts", admin.ErrInvalid, len(results))
		}
		part, err := s.liveRecord(header.Ref, discards)
		if err != nil {
			results[i] = resultOf(err)
			continue
		}
		consumed := make(chan struct{})
		data := &partBody{stream: stream, release: sync.OnceFunc(func() { close(consumed) })}
		writes.Go(func() error {
			defer data.release()
			results[i] = resultOf(s.storePart(ctx, search, part, header.Label, data))
			return nil
		})
		<-consumed
	}
}

// liveRecord returns the record with the content that ref names, or metadata.ErrPartChanged.
func (s *Service) liveRecord(ref backuppart.Ref, discards *object.DiscardFilter) (p metadata.OwnedPart, _ error) {
	rows, err := s.Registry.PartRows(ref.Upload, int(ref.Number)-1, 1)
	if err != nil {
		return p, err
	}
	if len(rows) == 0 || rows[0].BackupRef(ref.Upload) != ref || ref.Size == 0 {
		return p, metadata.ErrPartChanged
	}
	p = metadata.OwnedPart{Upload: ref.Upload, Part: rows[0]}
	deleted, err := discards.Has(p)
	if deleted {
		return p, metadata.ErrPartChanged
	}
	return p, err
}

// storePart checks only at the last moment that the part is unreadable, where the stream does not wait for the drives.
func (s *Service) storePart(ctx context.Context, search *chunkSearch, p metadata.OwnedPart, label []byte, data io.Reader) error {
	since := s.Registry.Now()
	err := s.Objects.RestorePart(ctx, p, label, data, func() bool {
		chunks := search.count(ctx, []metadata.OwnedPart{p})[p.Layout.Attempt]
		chunks.doubtful = true // the part was listed, so only a read shows that it is intact
		return search.needsData(ctx, p, chunks)
	})
	if err == nil && !layout.AwaitsData(s.View.Current().Groups, p.Layout) {
		s.Remnants.add(remnant{old: p, since: since})
	}
	return s.explainFull(err)
}

func resultOf(err error) admin.PartResult {
	switch {
	case err == nil:
		return admin.PartResult{Outcome: admin.PartStored}
	case errors.Is(err, metadata.ErrPartChanged):
		return admin.PartResult{Outcome: admin.PartUnneeded}
	case errors.Is(err, object.ErrBadDigest):
		return admin.PartResult{Outcome: admin.PartRejected, Detail: "the data or its label does not match the part's record"}
	case errors.Is(err, backuppart.ErrChecksum), errors.As(err, new(*backuppart.Failure)):
		return admin.PartResult{Outcome: admin.PartRejected, Detail: err.Error()}
	case errors.Is(err, layout.ErrDrivesFull):
		return admin.PartResult{Outcome: admin.PartNoSpace, Detail: err.Error()}
	}
	return admin.PartResult{Outcome: admin.PartFailed, Detail: err.Error()}
}

// partBody reads the current part of a stream, and calls release once it no longer uses the stream.
type partBody struct {
	stream  io.Reader
	release func()
	end     error
}

func (b *partBody) Read(p []byte) (n int, _ error) {
	if b.end == nil {
		n, b.end = b.stream.Read(p)
	}
	if b.end != nil {
		b.release()
	}
	return n, b.end
}
