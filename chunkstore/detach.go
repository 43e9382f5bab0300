package chunkstore

import "fmt"

var errDetached = fmt.Errorf("%w: it was closed", ErrUnavailable)

// Detach is an alternative to Close for a store that may still be in use, or whose drive has failed. It returns
// immediately and writes nothing, so the directory is left as it would be after a crash. Afterwards, Readers and
// Writers fail with ErrUnavailable, and Fenced reports that the store accepts no writes.
//
// The returned channel is closed when all files are closed. If the drive hangs, that may never happen.
func (d *Disk) Detach() <-chan struct{} {
	// Refuse writes before calling Revoke. Revoke makes all further file operations fail, and a store that still
	// accepted writes could report those errors as a drive failure.
	d.fence.raise(errDetached)
	d.stop()
	return d.access.Revoke()
}

// Reading reports whether any of the store's data files (segments) is being read, for example by an open Reader.
func (d *Disk) Reading() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, s := range d.segments {
		// another goroutine is probably opening the file to read it; do not wait for the lock, because the open
		// may hang
		if !s.mu.TryLock() {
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
