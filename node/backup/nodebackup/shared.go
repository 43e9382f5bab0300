package nodebackup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// sharedStores are the stores of a directory that is open only for reading.
type sharedStores struct {
	chunks, parts *movingStore
	lock          io.Closer
	newest        int // the last backup that existed before they were opened
}

// LockForReading keeps backup runs out of the directory at path, as far as locks reach, but not other readers.
func LockForReading(path string) (io.Closer, error) {
	lock, err := chunkstore.LockForReading(filepath.Join(path, chunksName))
	return lock, explainLock(path, err)
}

// Lock opens the chunks and parts for reading, and holds LockForReading until Close. It works on a drive that is read-only
// or full.
func (d *Dir) Lock() error {
	lock, err := LockForReading(d.path)
	if err != nil {
		return err
	}
	numbers, err := d.Numbers()
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	chunks, err := openMoving(d.file(chunksName))
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	parts, err := openMoving(d.file(partsName))
	if err != nil {
		return errors.Join(err, chunks.Close(), lock.Close())
	}
	d.shared = &sharedStores{chunks, parts, lock, slices.Max(append(numbers, 0))}
	return nil
}

func (s *sharedStores) close() error {
	return errors.Join(s.parts.Close(), s.chunks.Close(), s.lock.Close())
}

func (d *Dir) chunkSource() chunkSource {
	if d.shared != nil {
		return d.shared.chunks
	}
	return d.chunks
}

func (d *Dir) partSource() chunkSource {
	if d.shared != nil {
		return d.shared.parts
	}
	return d.parts
}

// storeOf returns the store from which a chunk is read.
func (d *Dir) storeOf(id layout.ChunkID) chunkSource {
	if id.Index == wholePart {
		return d.partSource()
	}
	return d.chunkSource()
}

// checkNotPruned tells a backup that was deleted under a reader from a damaged one.
func (d *Dir) checkNotPruned(number int) error {
	if errors.Is(d.checkExists(number), fs.ErrNotExist) {
		return fmt.Errorf("backup %d was deleted or unmounted while it was being read; check its drive, or choose a newer one", number)
	}
	return nil
}

// checkUndisturbed returns an error if what seems to be missing from a backup may only have been moved or deleted meanwhile.
func (d *Dir) checkUndisturbed(number int) error {
	if err := d.checkNotPruned(number); err != nil || !d.shared.chunks.changed() && !d.shared.parts.changed() {
		return err
	}
	return fmt.Errorf("a backup run changed %s while it was being read, and some data was not found; repeat the command", d.path)
}
