package safety

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// SchemeChange gives new parts another scheme, and has the existing ones re-encoded. It needs the facts about drives and groups.
type SchemeChange struct {
	From, To layout.Scheme
	After    []layout.Group // all groups, once those of the new scheme exist
	Fleet    *layout.Fleet

	Room, Free    int64    // bytes of free space that re-encoding needs, and that there are
	Written, Fits int64    // bytes of the new chunks, and how many their groups can hold
	UnknownSpace  []string // as in DriveChange
}

func (x SchemeChange) judge(c Cluster) (v Verdict) {
	before, after := x.Levels(c.Groups)
	disksBefore, disks := x.Fleet.DisksSurvived(c.Groups, x.From), x.Fleet.DisksSurvived(x.After, x.To)
	switch {
	case after < before:
		v = refuse(Force, "the failure domain that data survives would be reduced to %s from %s", after, before)
	case disks < min(disksBefore, int(x.To.Parity)):
		v = refuse(Force, "some drives share a disk, so the number of disks that may fail would be reduced to %d from %d", disks, disksBefore)
	case c.breaksStop(x.After, nil):
		v = refuse(Force, "requests would fail while the nodes in maintenance are stopped: %s; end the maintenance first", c.inMaintenance(nil))
	case x.Room > x.Free:
		v = refuse(Force, "re-encoding needs %d bytes of free space, but only %d are free", x.Room, x.Free)
	case x.Written > x.Fits:
		v = refuse(Force, "the data needs %d bytes as %s, but its placement groups can hold only %d before the smallest drives are full",
			x.Written, x.To, x.Fits)
	}
	return v.withUnknownSpace(x.UnknownSpace)
}

// Levels returns what the data survives before and after the change. A rebuild lowers that only for a while, so both count as
// they are once the running moves have ended.
func (x SchemeChange) Levels(groups []layout.Group) (before, after layout.Level) {
	return Survived(settled(groups), x.From, x.Fleet), Survived(settled(x.After), x.To, x.Fleet)
}

func settled(groups []layout.Group) []layout.Group {
	groups = slices.Clone(groups)
	for i := range groups {
		groups[i].Moves = nil
	}
	return groups
}

// Survived returns what the worst of the groups of a scheme survives.
func Survived(groups []layout.Group, scheme layout.Scheme, fleet *layout.Fleet) layout.Level {
	worst, found := layout.LevelZone, false
	for _, g := range groups {
		if g.Scheme == scheme && !g.Ended {
			worst, found = min(worst, fleet.Level(g)), true
		}
	}
	if !found {
		return layout.LevelNone
	}
	return worst
}
