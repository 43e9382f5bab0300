package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// Reader reads one Raft snapshot, either as a stream to send to another node, or file by file for a local restore.
// A snapshot consists of the files of a Pebble database, and a manifest that lists their sizes and checksums.
// Reader verifies every file against the manifest. A snapshot that fails this check is marked as damaged, and the
// Store that holds the snapshots no longer lists it. The Store does not delete the snapshot's files until the
// Reader is closed.
type Reader struct {
	store    *Store
	snapshot *storedSnapshot

	pending []byte       // bytes of the stream that Read has not returned yet
	next    int          // the index in the manifest of the next file to open
	file    *checkedFile // the file being read, or nil
	frame   []byte
	failed  error
	closed  bool
}

// Index returns the log index of the snapshot.
func (r *Reader) Index() uint64 { return r.snapshot.index }

// Forget removes the snapshot from the Store, so that the server does not restore it at its next start.
func (r *Reader) Forget() { r.store.forget(r.snapshot) }

// Read implements io.Reader. It returns the snapshot as a stream: first the manifest, and then each file in frames
// of up to snapshotFrame bytes, each followed by a checksum. See the type manifest for details.
func (r *Reader) Read(p []byte) (int, error) {
	for len(r.pending) == 0 {
		if r.failed == nil {
			r.failed = r.fill()
		}
		if r.failed != nil {
			return 0, r.failed
		}
	}
	n := copy(p, r.pending)
	r.pending = r.pending[n:]
	return n, nil
}

// fill reads the next frame of the stream into r.pending. It returns io.EOF after the last frame.
func (r *Reader) fill() error {
	for r.file == nil || r.file.left() == 0 { // an empty file has no frame
		if err := r.nextFile(); err != nil {
			return err
		}
	}
	size := min(r.file.left(), snapshotFrame)
	if r.frame == nil {
		r.frame = make([]byte, snapshotFrame+checksumSize)
	}
	if _, err := io.ReadFull(r.file, r.frame[:size]); err != nil {
		return r.damaged(err)
	}
	r.pending = binary.LittleEndian.AppendUint32(r.frame[:size], r.file.sum)
	return nil
}

func (r *Reader) nextFile() (err error) {
	files := r.snapshot.manifest.files
	if r.next == len(files) {
		return io.EOF
	}
	if err := r.closeFile(); err != nil {
		return err
	}
	r.file, err = r.open(files[r.next])
	r.next++
	return err
}

func (r *Reader) open(f fileSum) (*checkedFile, error) {
	file, err := openChecked(r.store.cfg.FS, filepath.Join(r.store.rows(r.snapshot), f.name), f)
	if err != nil {
		return nil, r.damaged(err)
	}
	return file, nil
}

func (r *Reader) closeFile() error {
	if r.file == nil {
		return nil
	}
	defer func() { r.file = nil }()
	return r.file.Close()
}

// damaged marks the snapshot as damaged, and returns err with the snapshot's ID added.
func (r *Reader) damaged(err error) error {
	err = fmt.Errorf("snapshot %s: %w", r.snapshot.id(), err)
	r.store.markDamaged(r.snapshot, err)
	return err
}

// Close implements io.Closer. It may be called more than once.
func (r *Reader) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	r.store.release(r.snapshot)
	return r.closeFile()
}

// linkTo creates a copy of the snapshot's Pebble database in dir. Pebble's immutable files (see isTable) are
// verified and then hard-linked. Other files are copied. linkTo syncs dir and the copied files, but not the parent
// of dir.
func (r *Reader) linkTo(dir string) error {
	fs := r.store.cfg.FS
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, f := range r.snapshot.manifest.files {
		if err := r.linkFile(f, filepath.Join(dir, f.name)); err != nil {
			return err
		}
	}
	return disk.SyncDir(fs, dir)
}

func (r *Reader) linkFile(f fileSum, to string) (err error) {
	from, err := r.open(f)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	fs := r.store.cfg.FS
	if !isTable(f.name) {
		return r.copyFile(from, fs, to)
	}
	if _, err := io.CopyBuffer(io.Discard, onlyReader{from}, make([]byte, snapshotFrame)); err != nil {
		return r.damaged(err)
	}
	return fs.Link(filepath.Join(r.store.rows(r.snapshot), f.name), to)
}

func (r *Reader) copyFile(from *checkedFile, fs vfs.FS, to string) (err error) {
	out, err := fs.Create(to, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if _, err := io.Copy(onlyWriter{out}, onlyReader{from}); from.failed {
		return r.damaged(err)
	} else if err != nil {
		return err
	}
	return out.Sync()
}

// isTable reports whether name is an SSTable or a blob file of Pebble. Pebble never modifies these files after it
// has written them.
func isTable(name string) bool {
	switch filepath.Ext(name) {
	case ".sst", ".blob":
		return true
	}
	return false
}

// checkedFile reads a file and verifies its size and checksum. openChecked fails if the size is wrong. The Read
// that reaches the end of the file fails if the checksum is wrong.
type checkedFile struct {
	vfs.File
	want   fileSum
	read   int64
	failed bool   // Read has returned an error other than io.EOF
	sum    uint32 // the CRC-32C of the bytes read so far
}

func openChecked(fs vfs.FS, path string, want fileSum) (*checkedFile, error) {
	file, err := fs.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return nil, disk.ReadError("open", err)
	}
	info, err := file.Stat()
	if err == nil && info.Size() != want.size {
		err = fmt.Errorf("%s has %d bytes of %d", want.name, info.Size(), want.size)
	}
	if err == nil && want.size == 0 && want.sum != 0 {
		err = fmt.Errorf("%s: checksum", want.name)
	}
	if err != nil {
		return nil, errors.Join(disk.ReadError("open", err), file.Close())
	}
	return &checkedFile{File: file, want: want}, nil
}

func (c *checkedFile) left() int64 { return c.want.size - c.read }

// Read implements io.Reader. Whenever it returns an error, it returns a count of 0, even if it has read data.
// io.ReadFull ignores an error that comes with enough bytes to fill its buffer, and would thus hide a wrong
// checksum.
func (c *checkedFile) Read(p []byte) (n int, err error) {
	if c.left() == 0 {
		return 0, io.EOF
	}
	defer func() { c.failed = err != nil }()
	n, err = c.File.Read(p[:min(int64(len(p)), c.left())])
	c.read += int64(n)
	c.sum = crc32.Update(c.sum, codec.Castagnoli, p[:n])
	switch {
	case err != nil && err != io.EOF:
		return 0, disk.ReadError("read", err)
	case c.left() == 0 && c.sum != c.want.sum:
		return 0, fmt.Errorf("%w: checksum of %s", disk.ErrDamaged, c.want.name)
	case n == 0:
		return 0, fmt.Errorf("%w: %s ends after %d bytes of %d", disk.ErrDamaged, c.want.name, c.read, c.want.size)
	}
	return n, nil
}

// onlyReader and onlyWriter hide the methods WriteTo and ReadFrom, so that io.Copy uses plain Read and Write
// calls.
type (
	onlyReader struct{ io.Reader }
	onlyWriter struct{ io.Writer }
)
