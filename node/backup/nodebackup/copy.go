package nodebackup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// copyData copies the chunks or parts of the new backup, and records what it lacks.
func (b *creation) copyData(ctx context.Context) (err error) {
	m := b.manifest
	if _, m.Bytes, err = b.measure(ctx, m); err != nil {
		return err
	}
	b.status = Status{Stage: "Copying and verifying data", Total: m.Bytes}
	b.Progress(b.status)
	var reason string
	damage, err := b.pass(ctx, m, func(chunks batch) error {
		err := b.copyBatchWithSpace(ctx, chunks)
		reason = cmp.Or(reason, chunks.anyFailure())
		return err
	}, nil)
	if err != nil {
		return err
	}
	damage.ReadError = "" // what could not be read was copied again
	b.result.Damage = damage
	m.LostParts = damage.LostParts
	if reason != "" {
		b.warn("the cluster could not read a part: %s", reason)
	}
	return b.checkHold(ctx, damage)
}

func (b batch) anyFailure() (reason string) {
	for _, c := range b {
		if c.failure != nil {
			return c.failure.Reason
		}
	}
	return ""
}

func (b *creation) advance(bytes int64) {
	if bytes == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.Done += bytes
	b.Progress(b.status)
}

func (b *creation) countCopy(bytes int64, replaces bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.manifest.Copied += bytes
	if replaces {
		b.result.Repaired++
	}
}

func (b *creation) copyBatchWithSpace(ctx context.Context, chunks batch) error {
	done, quick := b.status.Done, b.Quick
	return b.withSpace(ctx, func() error {
		b.status.Done = done
		err := b.copyBatch(ctx, chunks, quick)
		quick = false // what this attempt copied has not been read back
		return err
	})
}

// copyBatch copies the chunks that the directory lacks or has damaged, and reads them back.
func (b *creation) copyBatch(ctx context.Context, chunks batch, quick bool) error {
	unread := maps.Clone(chunks)
	if quick {
		for _, c := range b.stored(chunks) {
			if b.isTrusted(c.id) {
				c.intact = true
				b.advance(c.size)
				delete(unread, c.id)
			}
		}
	}
	if err := b.check(ctx, unread, b.checkContent, func(n int) { b.advance(int64(n)) }); err != nil {
		return err
	}
	wanted := maps.Clone(chunks)
	maps.DeleteFunc(wanted, func(_ layout.ChunkID, c *chunk) bool { return c.intact })
	if len(wanted) == 0 {
		return nil
	}
	if b.manifest.OfCluster() {
		return b.copyParts(ctx, wanted)
	}
	copied, err := b.fetch(ctx, wanted, func(n int) { b.advance(int64(n / 2)) }) // reading them back is the other half
	if err != nil {
		return err
	}
	return b.readBack(ctx, copied)
}

// readBack verifies what was just copied. The checksums of a part's blocks were computed from the bytes that matched
// its SHA-256, so it need not be hashed again.
func (b *creation) readBack(ctx context.Context, copied batch) error {
	if err := b.check(ctx, copied, b.checkBlocks, func(n int) { b.advance(int64(n - n/2)) }); err != nil {
		return err
	}
	for id, c := range copied {
		if !c.intact {
			return fmt.Errorf("chunk %s was written to %s but cannot be read back; check that drive", id, b.path)
		}
	}
	return nil
}

// fetch stores the wanted chunks that the node can read, and returns them.
func (b *creation) fetch(ctx context.Context, wanted batch, received func(bytes int)) (copied batch, err error) {
	q := admin.BackupChunksRequest{Hold: b.source.currentHold(ctx)}
	for id := range wanted {
		q.Chunks = append(q.Chunks, id.String())
	}
	commits, ctx := newCommits(ctx)
	defer func() { err = cmp.Or(commits.Wait(), err) }()
	body, err := b.source.client.BackupChunks(ctx, q)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	copied = batch{}
	for stream := newChunkStream(body); ; {
		info, err := stream.next()
		if err == io.EOF {
			return copied, nil
		}
		if err != nil {
			return nil, err
		}
		if c := wanted[info.ID]; c == nil || copied[info.ID] != nil || c.size != info.Size {
			if _, err := stream.blocks(info, func([]byte) error { return nil }); err != nil {
				return nil, err
			}
			continue // it is not the chunk that the registry describes
		}
		w, replaces, err := b.beginChunk(ctx, info.ID, info.Label)
		if err != nil {
			return nil, err
		}
		whole, err := stream.blocks(info, func(block []byte) error {
			received(len(block))
			return w.WriteBlock(block)
		})
		if !whole {
			if w.Abort(); err != nil {
				return nil, err
			}
			continue
		}
		commits.Go(w.Commit)
		copied[info.ID] = wanted[info.ID]
		b.countCopy(info.Size, replaces)
	}
}

// beginChunk starts to write a chunk that is missing or damaged.
func (d *Dir) beginChunk(ctx context.Context, id layout.ChunkID, label []byte) (w chunkstore.Writer, replaces bool, err error) {
	drive := d.driveOf(id)
	begin := drive.Create
	if _, replaces = drive.Size(id); replaces {
		begin = drive.Replace
	}
	w, err = begin(ctx, id, label)
	return w, replaces, err
}
