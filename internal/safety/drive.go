package safety

import (
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/words"
)

// Drive holds the facts about one drive.
type Drive struct {
	ID             layout.DriveID
	Node           layout.NodeID
	NodeName, Path string

	Offline      bool // false for a fenced drive, which can be read
	Fenced       bool // it accepts no writes
	Dead         bool // it is marked dead, so it may be removed at any time
	Unresponsive bool // it is listed as online, but has just failed a test
	Unproven     bool // it may lack chunks, or have damaged ones, of parts that are not known to be lost
	HasLostParts bool // it lacks intact chunks of lost parts, from which a stop takes nothing

	InMaintenance bool // its node may stop at any time
}

// Name returns NODE:PATH.
func (d Drive) Name() string { return d.NodeName + ":" + d.Path }

// Unreliable reports whether the drive's chunks do not count, even if it has them.
func (d Drive) Unreliable(loss Loss) bool { return d.Unresponsive || loss.Permanent && d.Dead }

// Drive returns the facts about a drive. A drive that no node reports is offline.
func (c Cluster) Drive(id layout.DriveID) Drive {
	if d, known := c.Drives[id]; known {
		return d
	}
	return Drive{ID: id, Path: id.String(), Offline: true}
}

// drivesThat returns the IDs of some drives, sorted.
func (c Cluster) drivesThat(is func(Drive) bool) (ids []layout.DriveID) {
	for id, d := range c.Drives {
		if is(d) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b layout.DriveID) int { return slices.Compare(a[:], b[:]) })
	return ids
}

// maxListedDrives limits how many drives a reason names.
const maxListedDrives = 6

// ListDrives lists the first few of a set of names.
func ListDrives(set map[string]bool) string {
	return words.First(slices.Sorted(maps.Keys(set)), maxListedDrives, ", ")
}
