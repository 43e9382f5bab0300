package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/partstore/partstore/internal/vfs"
)

const lockFile = "LOCK"

// ErrInUse reports a directory that a running process has locked.
var ErrInUse = errors.New("is in use by another process")

// Lock locks the data directory dir against other processes until the returned file is closed. It rejects a
// directory whose file system lacks shared mmap, which the Raft log needs (see CheckMmap).
func Lock(dir string) (*os.File, error) {
	if runtime.GOOS == "windows" {
		return nil, fmt.Errorf("open the data directory %s: %w on Windows; use Linux", dir, errors.ErrUnsupported)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, explainPermission(dir, err)
	}
	if err := checkMmap(dir, f); err != nil {
		return nil, errors.Join(fmt.Errorf("%w; %s", err, MmapAdvice), f.Close())
	}
	if err := vfs.TryLock(f.Fd()); err != nil {
		return nil, errors.Join(fmt.Errorf("directory %s %w: %w", dir, ErrInUse, err), f.Close())
	}
	return f, nil
}

// ErrCovered reports that the path of a locked data directory now leads to a different directory, usually because
// a drive was mounted over it.
var ErrCovered = errors.New("the directory was replaced while in use, probably because a drive was mounted on it")

// Covered returns ErrCovered if dir is no longer the directory that Lock locked. The argument `lock` is the file
// that Lock returned.
//
// The caller sets `fresh` if this process has neither found nor saved an identity file (node.json) in the locked
// directory. If that file exists in dir nevertheless, dir must be a different directory.
func Covered(dir string, lock *os.File, fresh bool) error {
	covered := fmt.Errorf("%s: %w", dir, ErrCovered)
	if _, err := os.Stat(filepath.Join(dir, IdentityFile)); fresh && err == nil {
		return covered
	}
	path := filepath.Join(dir, lockFile)
	there, err := os.Stat(path)
	if err != nil { // a failed file system is the registry's fault to report, and the other drives keep working
		return nil
	}
	if mine, err := lock.Stat(); err == nil && os.SameFile(mine, there) {
		return nil
	}
	// The file at path has a different inode number than the locked file. That does not prove that it is a
	// different file, because inode numbers are not stable on some file systems. So try to lock the file at path:
	// the attempt fails if it is the file that this process has already locked.
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	if vfs.TryLock(f.Fd()) != nil {
		return nil
	}
	return covered
}
