package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// zfsMagic is not in the kernel's headers.
const zfsMagic = 0x2fc12fc1

var fileSystems = map[uint32]FileSystem{
	unix.EXT4_SUPER_MAGIC:      Ext4,
	unix.XFS_SUPER_MAGIC:       XFS,
	unix.TMPFS_MAGIC:           Tmpfs,
	unix.BTRFS_SUPER_MAGIC:     Btrfs,
	zfsMagic:                   ZFS,
	unix.NFS_SUPER_MAGIC:       NFS,
	unix.FUSE_SUPER_MAGIC:      FUSE,
	unix.OVERLAYFS_SUPER_MAGIC: Overlay,
}

func fileSystemOf(st unix.Statfs_t) FileSystem {
	f, known := fileSystems[uint32(st.Type)]
	switch {
	case !known:
		return Unknown
	case f.HolesFreeSpace() && st.Frsize > Align:
		return LargeBlocks
	}
	return f
}

// ApplyFrees ignores errors, which the next sync of an affected file reports.
func (OS) ApplyFrees(dir string) {
	if f, err := os.Open(dir); err == nil {
		defer f.Close()
		_ = unix.Syncfs(int(f.Fd()))
	}
}
