package erasure

import (
	"context"
	"errors"
	"io"
)

// errBeingRebuilt is why the chunk that is being rebuilt is not read.
var errBeingRebuilt = errors.New("chunk is being rebuilt")

// rebuildHedges is how many times as long a rebuild waits for a slow chunk as a client's read does.
// Healing fills the drives' queues itself, and reading further chunks would only lengthen them.
const rebuildHedges = 4

// BlockWriter takes the blocks of a chunk, in order.
type BlockWriter interface{ WriteBlock(shard []byte) error }

// Rebuild writes the shards of chunk i of a part, computed from the other chunks, to
// what begin returns, which is called when the first of them is at hand. It neither
// commits nor aborts that. Like a Reader it needs any k chunks for each stripe, all
// verified, and fails with ErrTooFewShards if they are not to be had.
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
	defer func() { _ = r.Close() }() // what was read is verified; nothing else can be lost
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
