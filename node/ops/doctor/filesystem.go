package doctor

import (
	"fmt"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
)

// fileSystem says how the file system of a directory frees deleted data, and warns about types that
// Partstore has not been tested on.
func fileSystem(fs vfs.FS, dir string) []admin.Check {
	space, err := fs.Space(dir)
	if err != nil || space.FileSystem == "" {
		return nil // the check of the free space reports the error
	}
	const compacted = "deleted data is freed by compaction"
	check := admin.Check{Check: "filesystem", OK: true, Found: fmt.Sprintf("%s: %s", dir, space.FileSystem)}
	switch kind := space.FileSystem; {
	case kind.HolesFreeSpace():
	case kind == vfs.Btrfs:
		check.Found += "; " + compacted + ", unless a snapshot keeps it"
	case kind == vfs.ZFS:
		check.Found += ", which Partstore has not been tested on; " + compacted + ", unless a snapshot keeps it"
		check.Warning, check.Cure = true, "prefer ext4 or XFS; otherwise do not set sync=disabled, and exclude the dataset from automatic snapshots"
	case kind == vfs.NFS:
		check.Found += ", which Partstore has not been tested on; " + compacted
		check.Warning, check.Cure = true, "prefer a local drive; otherwise export with sync, and mount with hard and without nolock"
	default:
		check.Found += "; " + compacted
	}
	return []admin.Check{check}
}
