package drives

import (
	"fmt"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/plan"
)

// fillLevel says roughly how full a drive is. The node logs a warning when the level rises, and announces a drive
// at fillFull as full.
type fillLevel int

const (
	fillLow fillLevel = iota
	fill80            // more than 80% of the capacity is used or reserved
	fill90
	fillFull
)

func (l fillLevel) String() string {
	return [...]string{"less than 80 %", "80 %", "90 %", "all"}[l]
}

// next returns the drive's new level, given its previous level l and its current free space. The level rises as
// soon as the free space falls below a level's threshold. It falls only when the free space exceeds that threshold
// by 1% of the capacity or by 64 MiB, whichever is less. This hysteresis keeps the announced state and the log
// from flapping.
func (l fillLevel) next(space chunkstore.Space) fillLevel {
	level := func(free int64) fillLevel {
		switch {
		case free <= 0:
			return fillFull
		case free < space.CapacityBytes/10:
			return fill90
		case free < space.CapacityBytes/5:
			return fill80
		}
		return fillLow
	}
	if risen := level(space.FreeBytes); risen >= l {
		return risen
	}
	return min(l, level(space.FreeBytes-Hysteresis(space.CapacityBytes)))
}

// Hysteresis returns how many bytes a full drive of the given size must free before it accepts uploads again.
func Hysteresis(capacity int64) int64 { return min(capacity/100, 64<<20) }

// Space returns the size and the free space of a drive, or zeros if they are not known.
func (ds *Set) Space(d *Drive) chunkstore.Space {
	space, err := d.LastSpace()
	if err != nil {
		ds.cfg.Logger.Debug("cannot read the free space of a drive", "err", err)
	}
	return space
}

// reopenIfSpaceFreed looks for a configured directory in which the node could not create a new drive at startup,
// because the file system was full. If that file system now has free space, reopenIfSpaceFreed restarts the node
// within its process (Config.Reopen). The node then creates the drive as it starts.
func (ds *Set) reopenIfSpaceFreed() {
	for _, c := range ds.table.closed() {
		if !c.ID.IsZero() || !vfs.IsFull(c.Err) || membership.TrySpace(c.Dir) != nil {
			continue
		}
		ds.cfg.Reopen(fmt.Errorf("the drive at %s can be opened now; it failed with: %w", c.Dir, c.Err))
	}
}

// lentReserve returns how much of its fixed reserve a drive may use for the chunks of a drive that it is replacing.
// The last uploads to a full drive reach into that reserve, so its chunks would otherwise not fit on a drive of the
// same size. A drive that shares its file system with the registry lends nothing.
func lentReserve(t metadata.Topology, d *Drive) int64 {
	if !d.separate || !isReplacing(t, d.ID()) {
		return 0
	}
	registered, _ := t.Store(d.ID())
	return layout.FixedReserve(registered.CapacityBytes) * 3 / 4
}

// isReplacing reports whether a drive is the successor of one that still has data.
func isReplacing(t metadata.Topology, id layout.DriveID) bool {
	return slices.ContainsFunc(t.DriveStates, func(old metadata.DriveState) bool {
		return old.AwaitsRetirement() && old.Successor == id
	})
}

// keepFree tells each drive how much free space uploads must leave unused. The amount is the sum of the data that
// is still to be moved to the drive, and a reserve for healing (rebuilding lost chunks).
func (dm *Manager) keepFree() {
	t, _ := dm.open.Registry.LocalTopology()
	chunks := map[layout.DriveID]int{}
	for _, d := range dm.List() {
		chunks[d.ID()] = d.Usage().Chunks
	}
	pending := plan.Pending(t.Groups, dm.open.Tallies(), chunks)
	for _, d := range dm.List() {
		bytes := pending[d.ID()] + lentReserve(t, d)
		if registered, _ := t.Store(d.ID()); layout.Heals(t.Groups, len(t.Stores)) {
			bytes += layout.HealReserve(registered.CapacityBytes)
		}
		d.KeepFree(bytes)
	}
}
