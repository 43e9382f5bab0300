package vfs

// FileSystem is the type of a file system, as far as it decides how deleted data is freed. The zero
// value is a simulated file system that behaves like ext4.
type FileSystem string

// The file systems that OS recognizes.
const (
	Ext4    FileSystem = "ext4"
	XFS     FileSystem = "XFS"
	Tmpfs   FileSystem = "tmpfs"
	Btrfs   FileSystem = "Btrfs"
	ZFS     FileSystem = "ZFS"
	NFS     FileSystem = "NFS"
	FUSE    FileSystem = "FUSE"
	Overlay FileSystem = "overlayfs"
	// LargeBlocks is ext4, XFS or tmpfs with blocks larger than Align.
	LargeBlocks FileSystem = "a file system with blocks larger than 4 KiB"
	Unknown     FileSystem = "an unrecognized file system"
)

// HolesFreeSpace reports whether every successful File.Punch of aligned bytes is known to free them.
// That cannot be found out by trying. Btrfs keeps a whole extent while one of its blocks is in use,
// and yet reports the file as smaller. ZFS frees only whole records. NFS, FUSE and overlayfs may have
// either below them.
func (f FileSystem) HolesFreeSpace() bool { return f == "" || f == Ext4 || f == XFS || f == Tmpfs }

// CopyOnWrite reports whether overwriting a file is known to need free space.
func (f FileSystem) CopyOnWrite() bool { return f == Btrfs || f == ZFS }

// ApplyFrees asks the file system that holds a directory to count the space of deleted files as free
// now. Btrfs otherwise does so with its next transaction, up to 30 seconds later. This can take long,
// and guarantees nothing.
func ApplyFrees(fsys FS, dir string) {
	if f, ok := fsys.(interface{ ApplyFrees(dir string) }); ok {
		f.ApplyFrees(dir)
	}
}
