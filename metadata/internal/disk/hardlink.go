package disk

import (
	"errors"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// LinkFS is a file system whose Link method copies the file if it cannot create a hard link. Hard links are
// missing on FAT and on some network and overlay file systems. Snapshots of the registry normally consist of hard
// links to the files of its Pebble database. Without hard links, each snapshot takes the space and time of a full
// copy of the database.
type LinkFS struct{ vfs.FS }

// Unwrap implements vfs.FS.
func (f LinkFS) Unwrap() vfs.FS { return f.FS }

// Link implements vfs.FS.
func (f LinkFS) Link(from, to string) error {
	err := f.FS.Link(from, to)
	for _, cannot := range []syscall.Errno{syscall.EPERM, syscall.ENOTSUP, syscall.ENOSYS, syscall.EMLINK, syscall.EXDEV} {
		if errors.Is(err, cannot) {
			return vfs.Copy(f.FS, from, to) // Copy also syncs the new file
		}
	}
	return err
}
