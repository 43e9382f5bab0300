package chunkstore

import "fmt"

var errDetached = fmt.Errorf("%w: it was closed", ErrUnavailable)

// Detach is an alternative to Close for a store that may still be in use, or whose drive has failed. It returns
// immediately and writes nothing, so the directory is left as it would be after a crash. Afterwards, Readers and
// Writers fail with ErrUnavailable, and Fenced returns an error.
//
// The returned channel is closed when all files are closed. If the drive hangs, that may never happen.
func (d *Disk) Detach() <-chan struct{} {
	// Refuse writes first, so that the errors caused by revoking file access are not reported as a drive failure.
	d.fence.raise(errDetached)
	d.stop()
	return d.access.Revoke()
}

// Reading reports whether any Reader is open.
func (d *Disk) Reading() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, s := range d.segments {
		if !s.mu.TryLock() { // the segment's file is probably being opened, which may hang
			return true
		}
		readers := s.readers
		s.mu.Unlock()
		if readers > 0 {
			return true
		}
	}
	return false
}
