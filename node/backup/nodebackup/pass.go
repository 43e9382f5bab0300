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
	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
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
	// MissingChunks are damaged or absent. They lose no data unless there are LostParts. A backup of a cluster has no chunks.
	MissingChunks int `json:"missing_chunks"`
	LostParts     int `json:"lost_parts"`
	// LostVersions counts the versions with a lost part, and Lost names the first maxNamed.
	LostVersions int           `json:"lost_versions"`
	Lost         []LostVersion `json:"lost,omitempty"`
	// ReadError is set if a read of the backup drive failed. What is missing may then be intact.
	ReadError string `json:"read_error,omitempty"`
}

// LostVersion is a version of an object that cannot be restored.
type LostVersion struct {
	Bucket  string `json:"bucket"`
	Key     string `json:"key"`
	Version string `json:"version_id"`
}

const maxNamed = 1000

// measure returns how many bytes of chunks a backup has for each drive, and for all.
func (d *Dir) measure(ctx context.Context, m *Manifest) (byDrive map[layout.DriveID]int64, total int64, err error) {
	byDrive = map[layout.DriveID]int64{}
	err = d.scanParts(ctx, m, func(p storedPart) error {
		for _, c := range p.chunks {
			byDrive[c.drive] += c.size
			total += c.size
		}
		return nil
	})
	return byDrive, total, err
}

// batch is a set of chunks that are read together, so that a drive can order its reads.
type batch map[layout.ChunkID]*chunk

// pass gives every chunk of a backup to work, which marks those that are intact, and reports the rest.
// If rebuild is set, it gets each missing chunk that can be computed from the others, and one of those.
func (d *Dir) pass(ctx context.Context, m *Manifest, work func(batch) error, rebuild func(l layout.Layout, missing, sibling *chunk)) (damage Damage, _ error) {
	d.failedRead.Store(nil)
	var parts []storedPart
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
				} else if c.durable && !m.OfCluster() {
					missing = append(missing, c)
				}
			}
			if damage.MissingChunks += len(missing); len(intact) < p.needed {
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
	scan := d.scanParts
	if rebuild != nil {
		scan = d.scanLayouts
	}
	err := scan(ctx, m, func(p storedPart) error {
		for _, c := range p.chunks {
			chunks[c.id] = c
		}
		if parts = append(parts, p); max(len(parts), len(chunks)+layout.MaxShards) < admin.MaxBackupChunks {
			return nil
		}
		return flush()
	})
	if err == nil {
		err = flush()
	}
	if err == nil && d.shared != nil && damage.MissingChunks+damage.LostParts > 0 {
		err = d.checkUndisturbed(m.Number)
	}
	if failed := d.readFailure(); failed != nil {
		damage.ReadError = failed.Error()
	}
	if err != nil || len(lost) == 0 {
		return damage, err
	}
	err = d.scanInventory(ctx, m, backupinventory.Visitor{Version: func(v backupinventory.Version) error {
		if !lost[v.Upload] {
			return nil
		}
		if damage.LostVersions++; len(damage.Lost) < maxNamed {
			damage.Lost = append(damage.Lost, LostVersion{v.Bucket, v.Key, v.ID})
		}
		return nil
	}})
	return damage, err
}

// stored returns the chunks of b that the directory has, in the order in which they lie on its drive.
func (d *Dir) stored(b batch) (chunks []*chunk) {
	ids := slices.Collect(maps.Keys(b))
	if len(ids) == 0 {
		return nil
	}
	drive := d.storeOf(ids[0])
	drive.SortByPosition(ids)
	for _, id := range ids {
		if size, found := drive.Size(id); found && size == b[id].size {
			chunks = append(chunks, b[id])
		}
	}
	return chunks
}

var blockBuffers = sync.Pool{New: func() any { return new([layout.BlockSize]byte) }}

// readChunk verifies a chunk of the directory and passes its blocks to use. It returns false, and
// no error, if the chunk is damaged.
func (d *Dir) readChunk(ctx context.Context, id layout.ChunkID, use func(block []byte) error) (intact bool, _ error) {
	r, err := d.storeOf(id).Open(ctx, id, 0, -1)
	if err != nil {
		return false, d.unlessUnusable(err)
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
			return false, d.unlessUnusable(err)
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

// chunkTest reports whether a stored chunk is intact, and passes on how many bytes it reads.
type chunkTest func(ctx context.Context, c *chunk, read func(bytes int)) (intact bool, _ error)

// checkBlocks is the chunkTest of the chunk store's own checksums.
func (d *Dir) checkBlocks(ctx context.Context, c *chunk, read func(bytes int)) (bool, error) {
	if _, err := d.storeOf(c.id).Stat(ctx, c.id); err != nil {
		return false, d.unlessUnusable(err)
	}
	return d.readChunk(ctx, c.id, func(block []byte) error { read(len(block)); return nil })
}

// checkContent is like checkBlocks, but also verifies the SHA-256 of a part.
func (d *Dir) checkContent(ctx context.Context, c *chunk, read func(bytes int)) (bool, error) {
	if c.part == nil {
		return d.checkBlocks(ctx, c, read)
	}
	err := d.verifyPart(ctx, c.part.Ref, read)
	return err == nil, d.unlessUnusable(err)
}

// check marks the chunks that the directory has intact. Several batches may be checked at once.
func (d *Dir) check(ctx context.Context, b batch, test chunkTest, read func(bytes int)) (err error) {
	for _, c := range d.stored(b) {
		if c.intact, err = test(ctx, c, read); err != nil {
			return err
		}
		d.storeOf(c.id).Evict(c.id)
		d.noteChecked(c)
	}
	return nil
}

// newCommits returns a group in which enough chunks commit at a time to share their syncs.
func newCommits(ctx context.Context) (*errgroup.Group, context.Context) {
	commits, ctx := errgroup.WithContext(ctx)
	commits.SetLimit(256)
	return commits, ctx
}

// Verify reads all data of a backup. For a later cluster version, it checks only the checksums of the registry, not its rows.
func (d *Dir) Verify(ctx context.Context, m *Manifest, progress Progress) (_ Damage, err error) {
	if m.OfLaterVersion() {
		_, err = d.summarize(ctx, m, progress)
	} else {
		_, err = d.VerifyRegistry(ctx, m, progress)
	}
	if err != nil {
		return Damage{}, err
	}
	status := Status{Stage: "Verifying data", Total: m.Bytes}
	progress(status)
	return d.pass(ctx, m, func(b batch) error {
		return d.check(ctx, b, d.checkContent, func(bytes int) {
			status.Done += int64(bytes)
			progress(status)
		})
	}, nil)
}
