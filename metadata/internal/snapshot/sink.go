package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// Sink is a Raft snapshot that is being created. A snapshot consists of the files of a Pebble database, and a
// manifest with the Raft metadata and the checksums of those files. Either Checkpoint fills the Sink from the
// local database, or Write fills it from the stream that the leader sends.
//
// The snapshot is built in a temporary directory, and is valid only after Close has returned nil. By then the
// files have been synced, the manifest has been synced, and the directory has been durably renamed, in that order.
type Sink struct {
	store    *Store
	snapshot *storedSnapshot
	in       *receiver // decodes the stream from the leader; nil until the first Write
	// stallTimer calls StoreConfig.Stalled if the sender stops sending data. It is nil unless Store.Create made
	// the Sink.
	stallTimer *time.Timer
	complete   bool
	ended      bool
}

var _ raft.SnapshotSink = (*Sink)(nil)

// ID implements raft.SnapshotSink.
func (s *Sink) ID() string { return s.snapshot.id() }

func (s *Sink) dir() string  { return s.store.partial(s.snapshot.number) }
func (s *Sink) rows() string { return filepath.Join(s.dir(), rowsDir) }

// Write implements io.Writer. It accepts the next bytes of a snapshot stream from another node. The stream
// consists of the manifest, followed by each file in checksummed pieces called frames. See the type manifest for
// details.
func (s *Sink) Write(p []byte) (int, error) {
	if s.in == nil {
		if err := s.store.cfg.FS.MkdirAll(s.rows(), 0o700); err != nil {
			return 0, err
		}
		s.in = newReceiver(s.store.cfg.FS, s.rows())
	}
	s.stallTimer.Reset(s.store.cfg.StallTimeout)
	n, err := s.in.Write(p)
	if err == nil && s.in.done() {
		s.stopStallTimer()
		err = s.accept(s.in.manifest)
	}
	return n, err
}

// stopStallTimer stops the stall timer, because no more data is expected from a sender.
func (s *Sink) stopStallTimer() {
	if s.stallTimer != nil {
		s.stallTimer.Stop()
	}
}

// accept marks a fully received snapshot as complete. It first checks that `got`, the manifest from the stream,
// matches the metadata that the Sink was created with. That metadata comes from Raft's InstallSnapshot request,
// which has no checksum, so only this comparison can detect a corrupted request.
func (s *Sink) accept(got manifest) error {
	want := &s.snapshot.manifest
	if got.index != want.index || got.term != want.term ||
		got.configurationIndex != want.configurationIndex || !bytes.Equal(got.configuration, want.configuration) {
		return fmt.Errorf("%w: snapshot of entry %d, term %d in place of %d, %d", disk.ErrDamaged, got.index, got.term, want.index, want.term)
	}
	if err := disk.SyncDir(s.store.cfg.FS, s.rows()); err != nil {
		return err
	}
	want.files, s.complete = got.files, true
	return nil
}

// Close implements raft.SnapshotSink.
func (s *Sink) Close() error {
	if s.ended {
		return nil
	}
	s.stopStallTimer()
	s.ended = true
	if !s.complete {
		return errors.Join(fmt.Errorf("%w: snapshot is not complete", disk.ErrDamaged), s.discard())
	}
	if err := s.store.commit(s.snapshot); err != nil {
		return errors.Join(err, s.discard())
	}
	if s.in != nil {
		s.store.cfg.Log.Info("received a registry snapshot", "index", s.snapshot.index)
	}
	return nil
}

// Cancel implements raft.SnapshotSink.
func (s *Sink) Cancel() error {
	if s.ended {
		return nil
	}
	s.stopStallTimer()
	s.ended = true
	return s.discard()
}

func (s *Sink) discard() error {
	var open error
	if s.in != nil {
		open = s.in.close()
	}
	removed := s.store.cfg.FS.RemoveAll(s.dir()) // nothing needs a partial snapshot, even if it cannot be closed
	return errors.Join(open, removed)
}

// A receiver decodes a snapshot stream and writes its files to dir. It buffers only one piece of the stream at a
// time: the manifest's header, the manifest's body, or one frame of a file. Its memory use is therefore bounded by
// the largest piece.
type receiver struct {
	fs       vfs.FS
	dir      string
	manifest manifest

	piece []byte
	want  int // the size of the current piece, or 0 at the end of the stream
	take  func(piece []byte) error

	next int      // the index in manifest.files of the next file to create
	file vfs.File // the file being written, or nil
	left int64    // the number of bytes of that file still to be received
	sum  uint32   // the CRC-32C of the bytes of that file received so far
	err  error
}

func newReceiver(fs vfs.FS, dir string) *receiver {
	r := &receiver{fs: fs, dir: dir}
	r.want, r.take = manifestHeader, r.takeHeader
	return r
}

func (r *receiver) done() bool { return r.err == nil && r.want == 0 }

func (r *receiver) Write(p []byte) (n int, err error) {
	for len(p) > 0 && r.err == nil {
		if r.want == 0 {
			r.err = fmt.Errorf("%w: unexpected data after the end of the snapshot", disk.ErrDamaged)
			break
		}
		size := min(len(p), r.want-len(r.piece))
		r.piece = append(r.piece, p[:size]...)
		p, n = p[size:], n+size
		if len(r.piece) == r.want {
			r.err = r.take(r.piece)
			r.piece = r.piece[:0]
		}
	}
	return n, r.err
}

func (r *receiver) takeHeader(b []byte) error {
	size, err := manifestBody(b)
	header := bytes.Clone(b)
	r.want, r.take = size, func(body []byte) error { return r.takeManifest(append(header, body...)) }
	return err
}

func (r *receiver) takeManifest(b []byte) (err error) {
	if r.manifest, err = parseManifest(b); err != nil {
		return err
	}
	r.take = r.takeFrame
	return r.nextFile()
}

// nextFile creates the next file of the manifest, and leaves it open to receive its frames. Empty files have no
// frames, so nextFile completes them immediately and continues with the following file.
func (r *receiver) nextFile() error {
	for r.next < len(r.manifest.files) {
		f := r.manifest.files[r.next]
		r.next++
		file, err := r.fs.Create(filepath.Join(r.dir, f.name), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		r.file, r.left, r.sum = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{BytesPerSync: 1 << 20}), f.size, 0
		if f.size > 0 {
			r.want = int(min(f.size, snapshotFrame)) + checksumSize
			return nil
		}
		if err := r.finishFile(f); err != nil {
			return err
		}
	}
	r.want = 0
	return nil
}

func (r *receiver) takeFrame(b []byte) error {
	data, sum := b[:len(b)-checksumSize], binary.LittleEndian.Uint32(b[len(b)-checksumSize:])
	f := r.manifest.files[r.next-1]
	if r.sum = crc32.Update(r.sum, codec.Castagnoli, data); r.sum != sum {
		return fmt.Errorf("%w: frame checksum in %s", disk.ErrDamaged, f.name)
	}
	if _, err := r.file.Write(data); err != nil {
		return err
	}
	if r.left -= int64(len(data)); r.left > 0 {
		r.want = int(min(r.left, snapshotFrame)) + checksumSize
		return nil
	}
	if err := r.finishFile(f); err != nil {
		return err
	}
	return r.nextFile()
}

func (r *receiver) finishFile(f fileSum) error {
	if r.sum != f.sum {
		return fmt.Errorf("%w: checksum of %s", disk.ErrDamaged, f.name)
	}
	if err := r.file.Sync(); err != nil {
		return err
	}
	return r.close()
}

func (r *receiver) close() error {
	if r.file == nil {
		return nil
	}
	defer func() { r.file = nil }()
	return r.file.Close()
}
