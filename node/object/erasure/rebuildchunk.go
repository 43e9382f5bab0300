package erasure

import (
	"context"
	"errors"
	"io"
)

// errBeingRebuilt is the error that a rebuild gets if it tries to read the chunk that it is rebuilding.
var errBeingRebuilt = errors.New("chunk is being rebuilt")

// A read waits up to Config.Hedge for a slow chunk before it reads another chunk instead. A rebuild waits up to
// rebuildHedges times as long. When drives are slow during a rebuild, the rebuild itself is often the cause, and
// reading further chunks would only add to their load.
const rebuildHedges = 4

// BlockWriter accepts the blocks of a chunk, in order. A block is the chunk's shard of one stripe.
type BlockWriter interface{ WriteBlock(shard []byte) error }

// Rebuild computes chunk i of a part from the other chunks. When the first shard is ready, it calls the function
// `begin` to get a BlockWriter, and then writes all shards to that writer. The caller is responsible for
// committing or aborting the writer.
//
// For each stripe, Rebuild needs any k verified shards from the other chunks, where k is the number of data
// shards. It fails with ErrTooFewShards if fewer can be read.
func (e *Engine) Rebuild(ctx context.Context, src Source, i int, begin func() (BlockWriter, error)) error {
	open := src.Open
	src.Last |= 1 << i
	src.Open = func(ctx context.Context, j int, first, count int64) (ShardReader, error) {
		if j == i {
			return nil, errBeingRebuilt
		}
		return open(ctx, j, first, count)
	}
	r, err := e.newReader(ctx, src, 0, src.Size)
	if err != nil {
		return err
	}
	r.rebuilt = i
	defer func() { _ = r.Close() }() // the data has been verified, so an error from Close does not matter
	_, end := r.next()
	if end != nil && !errors.Is(end, io.EOF) {
		return end
	}
	w, err := begin()
	if err != nil {
		return err
	}
	for ; end == nil; _, end = r.next() {
		if err := w.WriteBlock(r.shards[i]); err != nil {
			return err
		}
	}
	if errors.Is(end, io.EOF) {
		return nil
	}
	return end
}
