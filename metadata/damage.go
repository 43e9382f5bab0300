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

	// ErrLost reports that a registry that must exist (see Config.Existing) is missing entirely. It is separate
	// from ErrDamaged, because a failing drive is unlikely to be the cause: such a drive corrupts or loses single
	// files, but rarely all of them.
	ErrLost = disk.ErrLost

	// ErrDiskFault reports that a disk operation failed. Unlike damage, a disk fault may be temporary: the copy
	// can be opened again once Renew has succeeded.
	ErrDiskFault = disk.ErrFault
)

// Renew prepares the registry in dir to be opened again after ErrDiskFault. After a failed sync, reads may return
// data from the kernel's cache that never reached the disk. Renew therefore rewrites and syncs the Raft log and
// vote, so that everything that can be read from them is durable. The registry must be closed, and nothing else
// may use dir during the call.
//
// An error that wraps ErrDamaged means that the disk accepts writes again, but a file of the registry cannot be
// read. That may still pass, so give the copy up only if there is another. After any other error, call Renew again later.
func Renew(dir string) error {
	if err := journal.Renew(vfs.Default, dir); err != nil {
		return fmt.Errorf("renew registry: %w", err)
	}
	return nil
}
