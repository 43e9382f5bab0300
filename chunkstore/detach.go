package chunkstore

import "fmt"

var errDetached = fmt.Errorf("%w: it was closed", ErrUnavailable)

// Detach takes the place of Close for a store that may still be in use, or whose drive has failed. It
// returns at once and writes nothing, so the directory is left as after a crash. Readers and Writers fail
// with ErrUnavailable, and Fenced returns an error. The channel is closed when all files are closed,
// which a drive that hangs can delay for ever.
func (d *Disk) Detach() <-chan struct{} {
	d.fence.raise(errDetached) // first, so that the errors that follow are not taken for a failed drive
	d.stop()
	return d.access.Revoke()
}

// Reading reports whether any Reader is open.
func (d *Disk) Reading() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, s := range d.segments {
		if !s.mu.TryLock() { // it is being opened, which may hang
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
