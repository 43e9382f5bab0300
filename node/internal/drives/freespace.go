package drives

import (
	"fmt"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/internal/plan"
)

// fillLevel is how much of the room that chunks may take is taken.
type fillLevel int

const (
	fillLow fillLevel = iota
	fill80            // percent are taken
	fill90
	fillFull
)

func (l fillLevel) String() string {
	return [...]string{"less than 80 %", "80 %", "90 %", "all"}[l]
}

// next returns the level after a look at the room. It falls only once a hundredth of
// the drive, or 64 MiB, has been freed on top, so that neither the announcement of a
// store nor the log goes to and fro.
func (l fillLevel) next(s chunkstore.Space) fillLevel {
	level := func(free int64) fillLevel {
		switch {
		case free <= 0:
			return fillFull
		case free < s.CapacityBytes/10:
			return fill90
		case free < s.CapacityBytes/5:
			return fill80
		}
		return fillLow
	}
	if risen := level(s.FreeBytes); risen >= l {
		return risen
	}
	return min(l, level(s.FreeBytes-min(s.CapacityBytes/100, 64<<20)))
}

// Space returns the size and the free space of a drive, or zeros if they are not known.
func (ds *Set) Space(s *Drive) chunkstore.Space {
	space, err := s.LastSpace()
	if err != nil {
		ds.cfg.Logger.Debug("cannot read the free space of a drive", "err", err)
	}
	return space
}

// reopenForFullStores has the node opened again once there is space for a store that could
// not be created on a full volume.
func (ds *Set) reopenForFullStores() {
	for _, s := range ds.table.closed() {
		if !s.ID.IsZero() || !vfs.IsFull(s.Err) || membership.TrySpace(s.Dir) != nil {
			continue
		}
		ds.cfg.Reopen(fmt.Errorf("the drive at %s can be opened now; it failed with: %w", s.Dir, s.Err))
	}
}

// keepFree has each drive refuse uploads that would take the space of the slots that are moving to it,
// or the reserve for healing.
func (dm *Manager) keepFree() {
	t, _ := dm.open.Registry.LocalTopology()
	chunks := map[layout.StoreID]int{}
	for _, s := range dm.List() {
		chunks[s.ID()] = s.Usage().Chunks
	}
	pending := plan.Pending(t.Groups, dm.open.Tallies(), chunks)
	for _, s := range dm.List() {
		bytes := pending[s.ID()]
		if registered, _ := t.Store(s.ID()); layout.Heals(t.Groups, len(t.Stores)) {
			bytes += layout.HealReserve(registered.CapacityBytes)
		}
		s.KeepFree(bytes)
	}
}
