package metadata

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
)

var (
	// ErrDamaged reports that bytes are wrong or missing in this node's copy of the registry: in the Raft log, the
	// stored vote, the state machine's database or a snapshot. Waiting or restarting does not help. A damaged copy
	// must never be used again. The node must rejoin with an empty copy under a new Raft server ID (see
	// Generation). An I/O error or a full disk does not count as damage.
	ErrDamaged = disk.ErrDamaged

	// ErrLost reports that a registry that must exist (see Config.Existing) is missing entirely. That does not
	// count as damage: a failing drive corrupts files, but does not make a whole registry disappear without a
	// trace.
	ErrLost = disk.ErrLost

	// ErrDiskFault reports that a disk operation failed. Unlike damage, a disk fault may be temporary: the copy
	// can be opened again once Renew has succeeded.
	ErrDiskFault = disk.ErrFault
)

// Renew prepares the registry in dir to be opened again after ErrDiskFault. It rewrites the Raft log and vote,
// because after a failed sync, the kernel may return data from its cache that never reached the disk. The registry
// must be closed, and nothing else may use dir during the call.
//
// If the error wraps ErrDamaged, the disk accepts writes but a file cannot be read. After any other error, try
// again later.
func Renew(dir string) error {
	if err := journal.Renew(vfs.Default, dir); err != nil {
		return fmt.Errorf("renew registry: %w", err)
	}
	return nil
}
