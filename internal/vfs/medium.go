package vfs

import "time"

// SlowSync is less than one rotation of the fastest spinning drives.
const SlowSync = 3 * time.Millisecond

// Medium is the kind of drive under a directory, as far as it decides how to access it.
type Medium uint8

const (
	// Fast is a drive whose seeks and syncs cost little, such as an SSD.
	Fast Medium = iota
	// Slow takes milliseconds for a sync, behind a file system that hides its devices, such as ZFS,
	// Btrfs or a FUSE pool.
	Slow
	// Spinning takes milliseconds for a sync, and is a block device that Linux reports as rotational.
	Spinning
)

func (m Medium) String() string { return [...]string{"fast", "slow", "spinning"}[m] }

// MediumOf finds out which drive holds a scratch file. It may overwrite and sync the file, and
// returns the error of a failed sync.
func MediumOf(scratch File) (Medium, error) {
	if f, ok := scratch.(interface{ Medium() (Medium, error) }); ok {
		return f.Medium()
	}
	return Fast, nil
}

// ReadAhead starts to read a range of a file into the page cache, if the file supports that.
func ReadAhead(file File, start, end int64) {
	if f, ok := file.(interface{ ReadAhead(start, end int64) }); ok {
		f.ReadAhead(start, end)
	}
}

// AwaitReadAhead waits until a range that was passed to ReadAhead has arrived, if the file supports that.
func AwaitReadAhead(file File, start, end int64) {
	if f, ok := file.(interface{ AwaitReadAhead(start, end int64) }); ok {
		f.AwaitReadAhead(start, end)
	}
}

// Uncached reports whether the byte at an offset is known not to be in the page cache. It causes no I/O.
func Uncached(file File, offset int64) bool {
	f, ok := file.(interface{ Uncached(offset int64) bool })
	return ok && f.Uncached(offset)
}

// Evict removes a range of a file from the page cache, if the file supports that. Unlike DropCache, it is only a hint.
func Evict(file File, start, end int64) {
	if f, ok := file.(interface{ Evict(start, end int64) }); ok {
		f.Evict(start, end)
	}
}
