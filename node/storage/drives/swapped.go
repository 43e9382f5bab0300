package drives

import (
	"errors"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
)

// Swapped reports whether a drive of this node is no longer in its directory, or is closed and has a replacement. It
// is false for a drive that has only failed. It reads only memory.
func (dm *Manager) Swapped(id layout.DriveID) bool {
	if _, open := dm.Get(id); open {
		return false
	}
	closed, listed := dm.table.findClosed(id)
	if !listed || errors.Is(closed.Err, chunkstore.ErrMissing) {
		return true
	}
	return slices.ContainsFunc(dm.cfg.Dir.Identity().Drives, func(k datadir.KnownDrive) bool { return k.Replaces == id })
}
