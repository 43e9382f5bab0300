//go:build unix

package takeover

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// isLocked reports whether another process holds a lock on a file.
func isLocked(path string) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, ignoreMissing(err)
	}
	defer f.Close() // this releases the lock
	return errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK), nil
}

// checkWritable returns an error if this process may not delete the entries of a folder.
func checkWritable(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }

// spaceFreedBy returns the space that the deletion of a file frees. That is none if it has another hard link.
func spaceFreedBy(info os.FileInfo) int64 {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Nlink > 1 {
		return 0
	}
	return max(info.Size(), stat.Blocks*512) // a file system that compresses the file also compresses its copy
}
