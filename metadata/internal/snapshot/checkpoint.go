package snapshot

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// Checkpoint fills s, a Raft snapshot that is being created, with a Pebble checkpoint of the database d. Writes to
// d continue meanwhile, so the checkpoint has everything written before the call, and possibly later writes too.
//
// Checkpoint first flushes the memtables. Pebble's write-ahead log is disabled, so unflushed writes would be
// missing from the checkpoint. Raft truncates its log after a snapshot, and a crash would then lose those writes.
func (s *Sink) Checkpoint(ctx context.Context, d *Database) (err error) {
	defer onFailedSync(func(failure error) { err = failure })
	s.stopStallTimer()
	flushed, err := d.DB.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
	case <-ctx.Done(): // on a full disk, the flush may never finish
		return context.Cause(ctx)
	case <-d.state.alive.Done():
		return context.Cause(d.state.alive)
	}
	if err := d.DB.Checkpoint(s.rows()); err != nil {
		return err
	}
	files, err := d.sumFiles(s.rows())
	if err != nil {
		return err
	}
	s.snapshot.manifest.files, s.snapshot.manifest.rows, s.complete = files, d.number, true
	return nil
}

// sumFiles returns the files in dir, a checkpoint of d, with their checksums.
//
// If a table (an SSTable) was also in the previous checkpoint, sumFiles reuses its checksum instead of reading the
// table again. That is correct because Pebble never modifies a table or reuses its file number. It is also safer:
// if the table has been corrupted since, it will fail verification against the old checksum, whereas a new
// checksum would match the corrupt data.
func (d *Database) sumFiles(dir string) (files []fileSum, err error) {
	names, err := d.fs.List(dir)
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	for _, name := range names {
		f, known := d.sums[name]
		if !known {
			if f, err = sumFile(d.fs, dir, name); err != nil {
				return nil, err
			}
		}
		files = append(files, f)
	}
	d.sums = (&manifest{files: files}).tables()
	return files, nil
}

// sumFile computes the checksum of a file. For a table, it first verifies Pebble's own block checksums, so that
// the new checksum is not computed over corrupt data.
func sumFile(fs vfs.FS, dir, name string) (sum fileSum, err error) {
	path := filepath.Join(dir, name)
	if filepath.Ext(name) == ".sst" {
		if err := checkTable(fs, path); err != nil {
			return sum, disk.OpenFault(disk.ReadError("table "+name, err))
		}
	}
	f, err := fs.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	h := crc32.New(codec.Castagnoli)
	size, err := io.CopyBuffer(onlyWriter{h}, onlyReader{f}, make([]byte, snapshotFrame))
	return fileSum{name: name, size: size, sum: h.Sum32()}, err
}

// checkTable verifies the checksum of every block of a table.
func checkTable(fs vfs.FS, path string) (err error) {
	f, err := fs.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	options := Options(fs)
	options.EnsureDefaults()
	r, err := sstable.NewReader(context.Background(), readable, options.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}
