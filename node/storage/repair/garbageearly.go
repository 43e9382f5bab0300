package repair

import (
	"context"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// FreeAttempts frees the given attempts of single parts without waiting for their grace period, if they were queued at
// or after `since`. All other conditions of a sweep apply, and no other entry is touched. It returns the attempts that
// stay in the queue. Of cfg, it uses only Queue, Stores and Logger.
func FreeAttempts(
	ctx context.Context, cfg CollectorConfig, attempts map[layout.AttemptID]bool, since layout.RegistryTime,
) (map[layout.AttemptID]bool, error) {
	entries, err := entriesOf(ctx, cfg.Queue, attempts, since)
	if err != nil {
		return nil, err
	}
	// The Collector is a new one, because its cache of checks assumes that no entry is left out.
	s := sweep{Collector: NewCollector(cfg), unreachable: map[layout.DriveID]bool{}}
	for page := range slices.Chunk(entries, pageEntries) {
		if err := s.free(ctx, page, func(metadata.Garbage) bool { return false }); err != nil {
			return nil, err
		}
	}
	left := map[layout.AttemptID]bool{}
	if s.Parts == len(entries) {
		return left, nil
	}
	entries, err = entriesOf(ctx, cfg.Queue, attempts, since)
	for _, g := range entries {
		left[g.Part.Layout.Attempt] = true
	}
	return left, err
}

func entriesOf(ctx context.Context, q Queue, attempts map[layout.AttemptID]bool, since layout.RegistryTime) ([]metadata.Garbage, error) {
	var entries []metadata.Garbage
	var after *metadata.Garbage
	if since > 0 {
		after = &metadata.Garbage{Since: since - 1, Sequence: math.MaxUint64}
	}
	for len(entries) < len(attempts) && ctx.Err() == nil {
		page, err := q.Garbage(after, pageEntries)
		if err != nil || len(page) == 0 {
			return entries, err
		}
		for _, g := range page {
			if g.Part != nil && attempts[g.Part.Layout.Attempt] {
				entries = append(entries, g)
			}
		}
		after = &page[len(page)-1]
	}
	return entries, ctx.Err()
}
