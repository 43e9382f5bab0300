package nodebackup

import (
	"context"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
)

// rebuildsAtOnce lets small chunks share their syncs.
const rebuildsAtOnce = 16

// rebuild computes chunk i of a part from the others in the directory, of which sibling is one, and
// writes it to a drive. The registry records the chunk as durable, so a restored node without it would
// report a fault tolerance that it does not have.
func (d *Dir) rebuild(ctx context.Context, engine *erasure.Engine, l layout.Layout, i int, sibling layout.ChunkID, to *chunkstore.Disk) error {
	info, err := d.chunkSource().Stat(ctx, sibling)
	if err != nil {
		return err
	}
	w, err := to.Create(ctx, l.Chunk(i), info.Label) // the chunks of a part have one label
	if err != nil {
		return err
	}
	defer w.Abort()
	source := erasure.Source{Scheme: l.Scheme, Size: l.Size, Open: func(ctx context.Context, j int, first, count int64) (erasure.ShardReader, error) {
		return d.chunkSource().Open(ctx, l.Chunk(j), first, count)
	}}
	if err := engine.Rebuild(ctx, source, i, func() (erasure.BlockWriter, error) { return w, nil }); err != nil {
		return err
	}
	return w.Commit()
}
