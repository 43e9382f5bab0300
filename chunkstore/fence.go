package chunkstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// A store is fenced after an I/O failure that may have lost data. A fenced store refuses writes, but
// still serves reads. A marker file in its directory holds the reason, and keeps the store fenced across restarts.

// maxReasonSize limits the text in the marker file, in bytes.
const maxReasonSize = 1024

// fence records whether a store is fenced, and why.
type fence struct {
	reason atomic.Pointer[error]
	marker sync.Mutex // held while the marker file is written or removed
}

// Err returns the reason why the store is fenced, or nil if it is not.
func (f *fence) Err() error {
	if reason := f.reason.Load(); reason != nil {
		return *reason
	}
	return nil
}

// raise fences the store and reports whether this call did so. Only the first reason is kept.
func (f *fence) raise(reason error) (first bool) {
	return f.reason.CompareAndSwap(nil, &reason)
}

// raiseFence fences the store, writes the marker file, and calls DiskConfig.OnFence. If the store is already
// fenced, it does none of that. It returns the reason why the store is fenced.
//
// After a failed sync it is unknown which data reached the drive. The kernel may mark the lost pages clean, so a
// repeated sync would report success without writing them. A single failure must therefore stop all writes.
func (d *Disk) raiseFence(cause error) error {
	reason := &fenceError{cause: cause}
	if !d.fence.raise(reason) {
		return d.fence.Err()
	}
	d.log.Error("drive failed and no longer accepts writes (fenced); check the kernel log, and see partctl health", "err", cause)
	d.fence.marker.Lock()
	err := writeSmall(d.fs, d.cfg.Dir, fencedName, markerText(cause))
	d.fence.marker.Unlock()
	if err != nil {
		d.log.Error("cannot write the marker file of a fenced drive", "err", err)
	}
	if d.cfg.OnFence != nil {
		d.cfg.OnFence(reason)
	}
	return reason
}

// fenceError is an ErrFenced with its cause.
type fenceError struct {
	cause   error
	earlier bool // an earlier process fenced the store
}

func (e *fenceError) Error() string {
	if e.earlier {
		return fmt.Sprintf("%v earlier: %v", ErrFenced, e.cause)
	}
	return fmt.Sprintf("%v: %v", ErrFenced, e.cause)
}

func (e *fenceError) Unwrap() []error { return []error{ErrFenced, e.cause} }

// markerText returns the content of the marker file.
func markerText(reason error) []byte {
	if fenced, ok := errors.AsType[*fenceError](reason); ok {
		reason = fenced.cause
	}
	text := reason.Error()
	return []byte(text[:min(len(text), maxReasonSize)])
}

// repeatableSyncError handles a failed sync of data whose loss is harmless, because the data will be written and
// synced again before anything depends on it. An example is the header of a new file.
//
// It fences the store, unless the error is "no space" on a file system that may not notice until a sync that it is
// full, such as a network or copy-on-write file system. In that case it only returns ErrFull. On other file
// systems, "no space" from a sync does fence the store, because it means that a thinly provisioned device has lost
// writes.
func (d *Disk) repeatableSyncError(err error) error {
	if d.can.fullAtSync && vfs.IsFull(err) {
		return d.writeError(err)
	}
	return d.raiseFence(err)
}

// loadFence fences the store if an earlier process left a marker file.
func (d *Disk) loadFence() error {
	text, err := readSmall(d.fs, path.Join(d.cfg.Dir, fencedName), maxReasonSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	reason := &fenceError{cause: errors.New(strings.ToValidUTF8(string(text), "?")), earlier: true}
	d.fence.raise(reason)
	d.log.Error("drive is fenced after an earlier failure and accepts no writes; see partctl health", "err", reason)
	return nil
}

// writeError converts an error from a write to one of the errors of the Store interface. It must not be used for
// errors from a sync. It fences the store after an I/O error or if the file system has become read-only, because
// data may have been lost in both cases.
func (d *Disk) writeError(err error) error {
	switch {
	case errors.Is(err, ErrFenced), errors.Is(err, ErrUnavailable), errors.Is(err, ErrFull):
		return err // already converted
	case vfs.IsFull(err):
		return fmt.Errorf("%w: %w", ErrFull, err)
	case errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return d.raiseFence(err)
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// readError converts an error from reading a range of a file to one of the errors of the Store interface. An I/O
// error wraps ErrCorrupt, so that the caller reads another chunk and healing replaces this one, and ErrUnreadable.
func readError(err error, name string, offset int64, length int) error {
	if errors.Is(err, syscall.EIO) {
		return &failedRead{err, name, offset, length}
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}
