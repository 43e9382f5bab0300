package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// errWindows reports an operation that only the files of a node need.
var errWindows = fmt.Errorf("%w on Windows; use Linux", errors.ErrUnsupported)

// Stat implements FS. It counts every byte as allocated.
func (OS) Stat(name string) (Info, error) {
	info, err := os.Stat(name)
	if err != nil {
		return Info{}, err
	}
	return Info{Size: info.Size(), Allocated: info.Size(), Modified: info.ModTime().UnixNano(), Dir: info.IsDir()}, nil
}

// SyncDir implements FS. Windows flushes only a directory that is open for writing.
func (OS) SyncDir(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR|windows.O_FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Space implements FS.
func (OS) Space(name string) (Space, error) {
	var free, capacity uint64
	path, err := windows.UTF16PtrFromString(name)
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(path, &free, &capacity, nil)
	}
	if err != nil {
		return Space{}, &os.PathError{Op: "GetDiskFreeSpaceEx", Path: name, Err: err}
	}
	return Space{Capacity: int64(capacity), Free: int64(free), FileSystem: Unknown}, nil
}

// Lock implements FS. It fails, so that no chunk store opens: stores rely on the Unix rules for
// renaming and removing open files.
func (OS) Lock(name string) (io.Closer, error) {
	return nil, &os.PathError{Op: "lock", Path: name, Err: errWindows}
}

// TryLock takes an exclusive lock on an open file. If another holds a lock, the error is
// syscall.EWOULDBLOCK.
func TryLock(fd uintptr) error { return tryLock(fd, windows.LOCKFILE_EXCLUSIVE_LOCK) }

// TryLockShared is TryLock for a lock that several readers can hold.
func TryLockShared(fd uintptr) error { return tryLock(fd, 0) }

func tryLock(fd uintptr, flags uint32) error {
	err := windows.LockFileEx(windows.Handle(fd), flags|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, lockedByte())
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return syscall.EWOULDBLOCK
	}
	return err
}

// Unlock releases the lock of TryLock or TryLockShared.
func Unlock(fd uintptr) error { return windows.UnlockFileEx(windows.Handle(fd), 0, 1, 0, lockedByte()) }

// lockedByte is beyond the end of any file, because Windows blocks access to a locked range.
func lockedByte() *windows.Overlapped { return &windows.Overlapped{OffsetHigh: 1 << 30} }

// OpenNoFollow fails on Windows.
func OpenNoFollow(name string, _ int, _ fs.FileMode) (*os.File, error) {
	return nil, &os.PathError{Op: "open", Path: name, Err: errWindows}
}

// Owner returns -1 for both IDs, as os.Geteuid does on Windows.
func Owner(fs.FileInfo) (uid, gid int) { return -1, -1 }

// Device returns the serial number of the volume that holds a path.
func Device(path string) (uint64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var info windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info); err != nil {
		return 0, &os.PathError{Op: "GetFileInformationByHandle", Path: path, Err: err}
	}
	return uint64(info.VolumeSerialNumber), nil
}
