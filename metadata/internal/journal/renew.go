package journal

import (
	"errors"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// Renew makes the registry directory dir safe to use again after a disk error.
//
// After a failed sync, the contents of the disk are unknown. The page cache may show a Raft log entry or a vote
// that never reached the disk, and later syncs may still report success. A server that trusted such data could
// acknowledge it and then lose it in a power failure.
//
// Renew therefore rewrites the three files of the journal: the log, the vote file, and the witness, which records
// the last log entry and the last write to the vote file. It copies them to new files, syncs the copies, and
// renames them over the originals. Everything that can be read from the files is then really on disk. Data that
// the server acknowledged earlier was synced before the error, so the copies should include it. If they do not,
// the next Open reports damage.
//
// The other files hold the state machine's Pebble database and its snapshots. Renew only checks that they can be
// read. It need not rewrite them, because nothing that the server has acknowledged depends on them. In addition,
// Pebble writes a new manifest, its list of the database's files, whenever it opens the database.
func Renew(fs vfs.FS, dir string) error {
	if err := tryWrite(fs, filepath.Join(dir, "probe"+disk.NewSuffix)); err != nil {
		return err
	}
	rewritten := []string{LogName, WitnessName, VoteName}
	for _, name := range rewritten {
		path := filepath.Join(dir, name)
		if err := copySynced(fs, path, path+disk.NewSuffix); err != nil {
			return errors.Join(err, fs.RemoveAll(path+disk.NewSuffix))
		}
	}
	if err := tryRead(fs, dir); err != nil {
		return err
	}
	for _, name := range rewritten {
		path := filepath.Join(dir, name)
		if err := fs.Rename(path+disk.NewSuffix, path); err != nil {
			return err
		}
	}
	return disk.SyncDir(fs, dir)
}

func tryWrite(fs vfs.FS, path string) error {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if _, err = f.Write(make([]byte, disk.SectorSize)); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fs.Remove(path))
	}
	return fs.Remove(path)
}

func copySynced(fs vfs.FS, from, to string) error {
	w, err := fs.Create(to, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err = readWhole(fs, from, w); err == nil {
		err = w.Sync()
	}
	return errors.Join(err, w.Close())
}

// tryRead reads every file below dir.
func tryRead(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return disk.Damaged(dir, err)
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		info, err := fs.Stat(path)
		if err == nil && info.IsDir() {
			err = tryRead(fs, path)
		} else if err == nil {
			err = readWhole(fs, path, io.Discard)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readWhole copies the file at path to w. It reports a read error as damage (disk.ErrDamaged), and returns a write
// error unchanged.
func readWhole(fs vfs.FS, path string, w io.Writer) error {
	f, err := fs.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return disk.Damaged(path, err)
	}
	defer f.Close()
	buf := make([]byte, 1<<20)
	for {
		n, err := f.Read(buf)
		if _, err := w.Write(buf[:n]); err != nil {
			return err
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return disk.Damaged(path, err)
		}
	}
}
