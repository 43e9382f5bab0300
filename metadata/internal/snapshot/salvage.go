package snapshot

import (
	"errors"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// FindRows lists the databases in the directory of a State. A directory that cannot be
// listed has none.
func FindRows(fs vfs.FS, dir string) (paths []string) {
	names, _ := fs.List(dir)
	for _, name := range names {
		if stateNumber(name) != 0 {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// FindSnapshots is FindRows for the directory of a Store. It also returns the highest log
// index in the name of a snapshot.
func FindSnapshots(fs vfs.FS, dir string) (paths []string, claim uint64) {
	names, _ := fs.List(dir)
	for _, name := range names {
		if o, ok := parseSnapshotName(name); ok {
			paths, claim = append(paths, filepath.Join(dir, name, rowsDir)), max(claim, o.index)
		}
	}
	return paths, claim
}

// ReadRows opens a database that may be damaged, without changing it, and calls read.
func ReadRows(fs vfs.FS, path string, read func(pebble.Reader) error) error {
	opts := Options(unlocked{fs})
	opts.ReadOnly = true
	opts.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}} // the read returns it too
	return disk.Guarded("rows", func() error {
		db, err := pebble.Open(path, opts)
		if err != nil {
			return err
		}
		return errors.Join(read(db), db.Close())
	})
}

// unlocked keeps Pebble from creating a lock file. The node's data directory is locked.
type unlocked struct{ vfs.FS }

func (unlocked) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
