package vfs

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// LockShared takes a lock that several readers can hold, or none if the file cannot be opened or locked. Its only error
// is ErrLocked.
func LockShared(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil { // a server may refuse the flag even if the file exists
		f, err = os.Open(name)
	}
	if err != nil {
		return io.NopCloser(nil), nil
	}
	switch err := TryLockShared(f.Fd()); {
	case isHeld(err):
		return nil, errors.Join(&os.PathError{Op: "lock", Path: name, Err: ErrLocked}, f.Close())
	case err != nil:
		return f, nil
	}
	return LockedFile{f}, nil
}

// isHeld reports whether a lock was refused because another process has it. SMB says so with EACCES.
func isHeld(err error) bool {
	return errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, syscall.EACCES)
}
