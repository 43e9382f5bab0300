//go:build unix

package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Stat implements FS.
func (OS) Stat(name string) (Info, error) {
	var st unix.Stat_t
	if err := unix.Stat(name, &st); err != nil {
		return Info{}, &os.PathError{Op: "stat", Path: name, Err: err}
	}
	dir := st.Mode&unix.S_IFMT == unix.S_IFDIR
	return Info{Size: st.Size, Allocated: st.Blocks * 512, Modified: st.Mtim.Nano(), Dir: dir}, nil
}

// SyncDir implements FS.
func (OS) SyncDir(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Space implements FS.
func (OS) Space(name string) (Space, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(name, &st); err != nil {
		return Space{}, &os.PathError{Op: "statfs", Path: name, Err: err}
	}
	space := spaceOf(st)
	space.FileSystem = fileSystemOf(st)
	return space, nil
}

// Lock implements FS.
func (OS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, unix.EROFS) {
		f, err = os.Open(name) // a file that is there can be locked all the same
	}
	if err != nil {
		return nil, err
	}
	if err := TryLock(f.Fd()); err != nil {
		if isHeld(err) {
			err = ErrLocked
		}
		return nil, errors.Join(&os.PathError{Op: "lock", Path: name, Err: err}, f.Close())
	}
	return LockedFile{f}, nil
}

// TryLock takes an exclusive lock on an open file. If another holds a lock, the error is
// syscall.EWOULDBLOCK.
func TryLock(fd uintptr) error { return unix.Flock(int(fd), unix.LOCK_EX|unix.LOCK_NB) }

// TryLockShared is TryLock for a lock that several readers can hold.
func TryLockShared(fd uintptr) error { return unix.Flock(int(fd), unix.LOCK_SH|unix.LOCK_NB) }

// Unlock releases the lock of TryLock or TryLockShared.
func Unlock(fd uintptr) error { return unix.Flock(int(fd), unix.LOCK_UN) }

// OpenNoFollow is os.OpenFile, but refuses a name that is a symbolic link.
func OpenNoFollow(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag|unix.O_NOFOLLOW, perm)
}

// Owner returns the user and group IDs of a file from os.Stat.
func Owner(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}

// Device returns the number of the file system that holds a path.
func Device(path string) (uint64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return uint64(info.Sys().(*syscall.Stat_t).Dev), nil //nolint:unconvert // it has other types elsewhere
}

// Writable returns nil if this process may list a directory and create files in it. It writes nothing.
func Writable(dir string) error {
	if err := unix.Access(dir, unix.R_OK|unix.W_OK|unix.X_OK); err != nil {
		return &fs.PathError{Op: "write to", Path: dir, Err: err}
	}
	return nil
}
