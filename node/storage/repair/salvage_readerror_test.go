package repair

import (
	"context"
	"fmt"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

// unreadableLabels is a drive on which every read of a label fails.
type unreadableLabels struct{ chunkstore.Replacer }

func (s unreadableLabels) Stat(ctx context.Context, id layout.ChunkID) (chunkstore.Info, error) {
	if _, err := s.Replacer.Stat(ctx, id); err != nil {
		return chunkstore.Info{}, err
	}
	return chunkstore.Info{}, fmt.Errorf("%w: %w", chunkstore.ErrCorrupt, chunkstore.ErrUnreadable)
}

func (s unreadableLabels) List(ctx context.Context, after layout.ChunkID, limit int) ([]chunkstore.Info, error) {
	page, err := s.Replacer.List(ctx, after, limit)
	for i := range page {
		page[i].Size, page[i].Label = -1, nil
	}
	return page, err
}

// After a restore, orphans are the only copy of a part. All drives but one fail their reads for a while.
func TestReadErrorsDeleteNoNeededOrphan(t *testing.T) {
	forBothScans(t, func(t *testing.T, walks bool) {
		r := testrand.New(t)
		b := newRestoredBench(t, walks, r, 2, 0)
		for _, s := range b.stores[1:] {
			s.Replacer = unreadableLabels{s.Replacer}
		}
		for i := range b.stores {
			if pass := b.pass(i); pass.Freed > 0 {
				t.Errorf("drive %d: %+v", i, pass)
			}
		}
		for _, s := range b.stores[1:] {
			s.Replacer = s.Replacer.(unreadableLabels).Replacer
		}
		b.settle()
		b.checkWhole(r)
	})
}
