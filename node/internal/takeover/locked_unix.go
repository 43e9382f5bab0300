//go:build unix

package takeover

import (
	"errors"
	"os"
	"syscall"
)

// isLocked reports whether another process holds a lock on a file.
func isLocked(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close() // this releases the lock
	return errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
