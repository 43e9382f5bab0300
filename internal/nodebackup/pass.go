package nodebackup

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Status says how far a backup, verification or restore is. Total is 0 if it is not known.
type Status struct {
	Stage       string
	Done, Total int64 // bytes
}

// Progress receives each change of the status.
type Progress func(Status)

// Damage describes what a backup lacks.
type Damage struct {
	// MissingChunks are damaged or absent. They lose no data unless there are LostParts.
	MissingChunks int `json:"missing_chunks"`
	LostParts     int `json:"lost_parts"`
	// LostVersions counts the versions with a lost part, and Lost names the first maxNamed.
	LostVersions int           `json:"lost_versions"`
	Lost         []LostVersion `json:"lost,omitempty"`
}

// LostVersion is a version of an object that cannot be restored.
type LostVersion struct {
	Bucket  string `json:"bucket"`
	Key     string `json:"key"`
	Version string `json:"version_id"`
}

const maxNamed = 1000

// chunk is a chunk that a registry references.
type chunk struct {
	id     layout.ChunkID
	size   int64
	drive  layout.StoreID // where a restore puts it
	intact bool           // set by a pass
}

// chunksOf returns the chunks that a part can have on the node's drives. That includes those not
// recorded as durable, which reads use too if they exist.
func (m *Manifest) chunksOf(l layout.Layout, g layout.Group) (chunks []*chunk) {
	for i, slot := range l.Slots {
		if int(slot) >= len(g.Slots) {
			continue
		}
		for _, holder := range append([]layout.StoreID{g.Slots[slot]}, g.Formers(slot)...) {
			if slices.ContainsFunc(m.Node.Drives, func(d admin.BackupDrive) bool { return d.ID == holder }) {
				chunks = append(chunks, &chunk{id: l.Chunk(i), size: l.Scheme.ChunkSize(l.Size), drive: holder})
				break
			}
		}
	}
	return chunks
}

// measure returns how many bytes of chunks a backup has for each drive, and for all.
func (d *Dir) measure(ctx context.Context, m *Manifest) (byDrive map[layout.StoreID]int64, total int64, err error) {
	byDrive = map[layout.StoreID]int64{}
	err = d.scan(ctx, m, metadata.BackupVisitor{Part: func(_ layout.UploadID, l layout.Layout, g layout.Group) error {
		for _, c := range m.chunksOf(l, g) {
			byDrive[c.drive] += c.size
			total += c.size
		}
		return nil
	}})
	return byDrive, total, err
}

// batch is a set of chunks that are read together, so that a drive can order its reads.
type batch map[layout.ChunkID]*chunk

type batchedPart struct {
	upload layout.UploadID
	layout layout.Layout
	chunks []*chunk
}

// pass gives every chunk of a backup to work, which marks those that are intact, and reports the rest.
// If rebuild is set, it gets each missing chunk that can be computed from the others, and one of those.
func (d *Dir) pass(ctx context.Context, m *Manifest, work func(batch) error, rebuild func(l layout.Layout, missing, sibling *chunk)) (damage Damage, _ error) {
	var parts []batchedPart
	chunks, lost := batch{}, map[layout.UploadID]bool{}
	flush := func() error {
		if err := work(chunks); err != nil {
			return err
		}
		for _, p := range parts {
			var intact, missing []*chunk
			for _, c := range p.chunks {
				if chunks[c.id].intact {
					intact = append(intact, c)
				} else if p.layout.IsDurable(int(c.id.Index)) {
					missing = append(missing, c)
				}
			}
			if damage.MissingChunks += len(missing); len(intact) < int(p.layout.Scheme.Data) {
				damage.LostParts++
				lost[p.upload] = true
			} else if rebuild != nil {
				for _, c := range missing {
					rebuild(p.layout, c, intact[0])
				}
			}
		}
		parts = parts[:0]
		clear(chunks)
		return context.Cause(ctx)
	}
	err := d.scan(ctx, m, metadata.BackupVisitor{Part: func(upload layout.UploadID, l layout.Layout, g layout.Group) error {
		p := batchedPart{upload, l, m.chunksOf(l, g)}
		for _, c := range p.chunks {
			chunks[c.id] = c
		}
		if parts = append(parts, p); max(len(parts), len(chunks)+layout.MaxShards) < admin.MaxBackupChunks {
			return nil
		}
		return flush()
	}})
	if err == nil {
		err = flush()
	}
	if err != nil || len(lost) == 0 {
		return damage, err
	}
	err = d.scan(ctx, m, metadata.BackupVisitor{Version: func(o metadata.Object) error {
		if !lost[o.ID] {
			return nil
		}
		if damage.LostVersions++; len(damage.Lost) < maxNamed {
			damage.Lost = append(damage.Lost, LostVersion{o.Bucket, o.Key, string(o.Version())})
		}
		return nil
	}})
	return damage, err
}

// stored returns the chunks of b that the directory has, in the order in which they lie on its drive.
func (d *Dir) stored(b batch) (chunks []*chunk) {
	ids := slices.Collect(maps.Keys(b))
	d.chunks.SortByPosition(ids)
	for _, id := range ids {
		if size, found := d.chunks.Size(id); found && size == b[id].size {
			chunks = append(chunks, b[id])
		}
	}
	return chunks
}

var blockBuffers = sync.Pool{New: func() any { return new([layout.BlockSize]byte) }}

// readChunk verifies a chunk of the directory and passes its blocks to use. It returns false, and
// no error, if the chunk is damaged.
func (d *Dir) readChunk(ctx context.Context, id layout.ChunkID, use func(block []byte) error) (intact bool, _ error) {
	r, err := d.chunks.Open(ctx, id, 0, -1)
	if err != nil {
		return false, unlessDamage(err)
	}
	defer r.Close()
	buf := blockBuffers.Get().(*[layout.BlockSize]byte)
	defer blockBuffers.Put(buf)
	for {
		n, err := r.Next(buf[:])
		if err == io.EOF {
			return true, nil
		}
		if err != nil {
			return false, unlessDamage(err)
		}
		if err := use(buf[:n]); err != nil {
			return false, err
		}
	}
}

func unlessDamage(err error) error {
	if errors.Is(err, chunkstore.ErrCorrupt) || errors.Is(err, chunkstore.ErrNotFound) {
		return nil
	}
	return err
}

// check marks the chunks that the directory has intact. It reports the bytes that it reads.
func (d *Dir) check(ctx context.Context, b batch, read func(c *chunk, bytes int)) error {
	for _, c := range d.stored(b) {
		_, err := d.chunks.Stat(ctx, c.id)
		if err == nil {
			c.intact, err = d.readChunk(ctx, c.id, func(block []byte) error { read(c, len(block)); return nil })
		}
		if err := unlessDamage(err); err != nil {
			return err
		}
		if delete(d.corrupt, c.id); !c.intact {
			d.corrupt[c.id] = true
		}
	}
	return nil
}

// newCommits returns a group in which enough chunks commit at a time to share their syncs.
func newCommits(ctx context.Context) (*errgroup.Group, context.Context) {
	commits, ctx := errgroup.WithContext(ctx)
	commits.SetLimit(256)
	return commits, ctx
}

// Verify reads all chunks of a backup.
func (d *Dir) Verify(ctx context.Context, m *Manifest, progress Progress) (Damage, error) {
	if _, err := d.VerifyRegistry(ctx, m, progress); err != nil {
		return Damage{}, err
	}
	status := Status{Stage: "Verifying data", Total: m.Bytes}
	progress(status)
	return d.pass(ctx, m, func(b batch) error {
		return d.check(ctx, b, func(_ *chunk, bytes int) {
			status.Done += int64(bytes)
			progress(status)
		})
	}, nil)
}
