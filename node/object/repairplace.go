package object

import (
	"context"
	"maps"
	"sync"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// Place is layout.Place, except that a marked write may also go to drives that are full for uploads. Those that await a
// rebuild count as writable, because their space is reserved for this data. The others are used only to avoid a narrow part.
func Place(ctx context.Context, v *layout.View, attempt layout.AttemptID, size int64) (layout.Placement, error) {
	exhausted := chunkstore.ExhaustedDrives(ctx)
	if exhausted == nil {
		return layout.Place(v, attempt, size)
	}
	rebuilding := withFullDrives(v, exhausted, func(id layout.DriveID) bool { return awaitsRebuild(v, id) })
	p, err := layout.Place(rebuilding, attempt, size)
	if err == nil && !(layout.Layout{Scheme: p.Scheme, Size: size}).NarrowIn(p.Group.Purpose) {
		return p, nil
	}
	return layout.Place(withFullDrives(v, exhausted, func(layout.DriveID) bool { return true }), attempt, size)
}

// withFullDrives returns a view in which the chosen full drives are writable, and the exhausted ones are not.
func withFullDrives(v *layout.View, exhausted *sync.Map, chosen func(layout.DriveID) bool) *layout.View {
	changed := *v
	changed.Drives = maps.Clone(v.Drives)
	for id, s := range v.Drives {
		if _, refused := exhausted.Load(id); refused {
			s.Writable, s.Full = false, true
		} else if s.Full && chosen(id) {
			s.Writable, s.Full = true, false
		}
		changed.Drives[id] = s
	}
	return &changed
}

func awaitsRebuild(v *layout.View, drive layout.DriveID) bool {
	for _, g := range v.Groups {
		for slot, holder := range g.Slots {
			if holder == drive && g.Unsettled(uint8(slot)) {
				return true
			}
		}
	}
	return false
}
