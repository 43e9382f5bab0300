package chunkstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// maxReasonSize bounds the text in the marker of a fenced store, in bytes.
const maxReasonSize = 1024

// fence remembers that a store takes no more writes, and why.
type fence struct{ reason atomic.Pointer[error] }

// Err returns nil, or an error wrapping ErrFenced.
func (f *fence) Err() error {
	if reason := f.reason.Load(); reason != nil {
		return *reason
	}
	return nil
}

// raise fences once; later causes are of no interest.
func (f *fence) raise(reason error) (first bool) {
	return f.reason.CompareAndSwap(nil, &reason)
}

// raiseFence stops all writes for good. After a failed sync nobody knows what
// the drive kept, and a repeated sync would claim success without having
// written the lost pages; so the first failure is the last.
func (d *Disk) raiseFence(cause error) error {
	reason := fmt.Errorf("%w: %w", ErrFenced, cause)
	if !d.fence.raise(reason) {
		return d.fence.Err()
	}
	d.log.Error("drive failed and no longer accepts writes (fenced); check the kernel log and replace the drive", "err", cause)
	text := []byte(cause.Error())
	if err := writeSmall(d.fs, d.cfg.Dir, fencedName, text[:min(len(text), maxReasonSize)]); err != nil {
		d.log.Error("cannot write the marker file of a fenced drive", "err", err)
	}
	if d.cfg.OnFence != nil {
		d.cfg.OnFence(reason)
	}
	return reason
}

// repeatableSyncError handles the failed sync of bytes that nothing depends on, and that will be
// written again before anything does. Network and copy-on-write file systems may report only then that
// they are full. On the others, that error comes from a thin device below them, which has lost writes.
func (d *Disk) repeatableSyncError(err error) error {
	if d.can.fullAtSync && vfs.IsFull(err) {
		return d.writeError(err)
	}
	return d.raiseFence(err)
}

// loadFence reads the marker that an earlier process left.
func (d *Disk) loadFence() error {
	text, err := readSmall(d.fs, path.Join(d.cfg.Dir, fencedName), maxReasonSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	reason := fmt.Errorf("%w earlier: %s", ErrFenced, strings.ToValidUTF8(string(text), "?"))
	d.fence.raise(reason)
	d.log.Error("drive is fenced after an earlier failure and accepts no writes; replace the drive", "err", reason)
	return nil
}

// writeError turns an error of the write path, other than of a sync, into one
// of the seam. A drive that reports a failed write, or that the system has
// turned read-only, has lost something: as bad as a failed sync.
func (d *Disk) writeError(err error) error {
	switch {
	case errors.Is(err, ErrFenced), errors.Is(err, ErrUnavailable), errors.Is(err, ErrFull):
		return err // it is one already
	case vfs.IsFull(err):
		return fmt.Errorf("%w: %w", ErrFull, err)
	case errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return d.raiseFence(err)
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// readError turns an error of the read path into one of the seam. Bytes the
// drive cannot give back are damage: the reader takes another chunk, and heal
// replaces this one.
func readError(err error) error {
	if errors.Is(err, syscall.EIO) {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}
