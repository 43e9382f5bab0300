package snapshot

import (
	"errors"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// FindRows returns the paths of the Pebble databases in dir, without opening them. dir is the directory in which a
// State keeps the rows, the key-value pairs of the registry's state machine. FindRows is used to salvage the rows
// from a damaged copy of the registry. If dir cannot be listed, the result is empty.
func FindRows(fs vfs.FS, dir string) (paths []string) {
	names, _ := fs.List(dir)
	for _, name := range names {
		if stateNumber(name) != 0 {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// FindSnapshots is like FindRows, but dir is the directory in which a Store keeps Raft snapshots, each of which
// contains a database. FindSnapshots also returns the highest log index of those snapshots, which it takes from
// their directory names.
func FindSnapshots(fs vfs.FS, dir string) (paths []string, highest uint64) {
	names, _ := fs.List(dir)
	for _, name := range names {
		if o, ok := parseSnapshotName(name); ok {
			paths, highest = append(paths, filepath.Join(dir, name, rowsDir)), max(highest, o.index)
		}
	}
	return paths, highest
}

// ReadRows opens the database at path read-only, and passes it to the callback `read`. The database may be
// damaged.
func ReadRows(fs vfs.FS, path string, read func(pebble.Reader) error) error {
	opts := Options(unlocked{fs})
	opts.ReadOnly = true
	// Pebble's default handler treats corruption as fatal. This one does nothing, so the read just returns an
	// error.
	opts.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}
	return disk.Guarded("rows", func() error {
		db, err := pebble.Open(path, opts)
		if err != nil {
			return err
		}
		return errors.Join(read(db), db.Close())
	})
}

// unlocked is a file system that keeps Pebble from creating a lock file. No such lock is needed, because the
// caller has locked the node's whole data directory.
type unlocked struct{ vfs.FS }

func (unlocked) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
