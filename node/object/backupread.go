package object

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// This file reads parts for a backup. It checks no permissions and decrypts nothing.

// OpenStored reads the stored bytes of a part from offset to its end. The caller must have reserved the memory.
func (s *Service) OpenStored(ctx context.Context, p metadata.OwnedPart, offset int64) (*erasure.Reader, error) {
	return s.openPlain(ctx, piece{upload: p.Upload, part: p.Part, offset: offset, length: p.Layout.Size - offset})
}

const (
	// labelHedge is how long StoredLabel waits for a drive before it also asks the next one.
	labelHedge   = 250 * time.Millisecond
	labelTimeout = 30 * time.Second
)

// StoredLabel returns the label of any chunk of a part. It prefers a local drive, which takes no round trip. If
// all labels are damaged, it returns one without the bucket and the key, because the data may still be intact.
func (s *Service) StoredLabel(ctx context.Context, p metadata.OwnedPart, drives holders.Drives) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, labelTimeout)
	defer cancel()
	type result struct {
		label []byte
		err   error
	}
	untried := s.nearestChunks(p.Layout)
	results := make(chan result, len(untried))
	var failures []error
	for len(failures) < len(p.Layout.Slots) {
		if len(untried) > 0 {
			go func(i int) { // Nothing waits for it, because it blocks for as long as a local drive hangs.
				found, err := chunkLabel(ctx, drives, p.Layout, i)
				results <- result{found, err}
			}(untried[0])
			untried = untried[1:]
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.label, nil
			}
			failures = append(failures, r.err)
		case <-time.After(labelHedge):
		case <-ctx.Done():
			return nil, fmt.Errorf("read the label: %w", ctx.Err())
		}
	}
	if err := errors.Join(failures...); !errors.Is(err, chunkstore.ErrCorrupt) || errors.Is(err, chunkstore.ErrUnavailable) {
		return nil, fmt.Errorf("read the label: %w", err)
	}
	return Relabel(label{ref: metadata.UploadRef{ID: p.Upload}, number: p.Number, salt: p.Salt}.encode(), p.Layout)
}

// nearestChunks returns the indexes of a part's chunks, with those first that can be read soonest.
func (s *Service) nearestChunks(l layout.Layout) []int {
	distance, unlikely := s.cfg.Holders.Prefer(l).Distance, s.unlikelyChunks(l)
	cost := func(i int) int { return int(unlikely>>i&1)<<8 + int(distance[i]) }
	order := make([]int, len(l.Slots))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cost(a) - cost(b) })
	return order
}

// chunkLabel reads the label of chunk i from its holder, or else from a former one.
func chunkLabel(ctx context.Context, drives holders.Drives, l layout.Layout, i int) ([]byte, error) {
	stores := drives.Formers(l, i)
	holder, failures := drives.Holder(l, i)
	if failures == nil {
		stores = append([]chunkstore.Store{holder}, stores...)
	}
	for _, drive := range stores {
		info, err := drive.Stat(ctx, l.Chunk(i))
		if err == nil {
			return info.Label, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}
