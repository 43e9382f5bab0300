package control

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file holds back moves while the controller knows too little about a drive. Such a drive is "awaited". It
// gets no slots, and only the moves that restore redundancy or uploads may start.

// awaitLimit is the longest time for which a drive is awaited. Its disk may never become known, and a replacement
// may have been interrupted.
const awaitLimit = 30 * time.Second

// noteAwaited updates c.awaited.
func (c *Controller) noteAwaited(t metadata.Topology) {
	var drives []layout.DriveID
	for _, s := range t.Stores {
		node := c.seen[s.Node]
		if node == nil || !node.answers || node.lacks(s.ID) {
			continue
		}
		unidentified := node.report.Disks != nil && node.report.Disks[s.ID] == "" && t.DriveState(s.ID).State < metadata.DriveOut
		if unidentified || replacesSoon(t, s.ID, node.report.Replaces[s.ID]) {
			drives = append(drives, s.ID)
		}
	}
	c.awaited = firstSeen(drives, c.awaited, c.cfg.Now())
}

// replacesSoon reports whether a drive was added to replace the drive old, but the registry does not say so yet.
// If it got another slot of a group meanwhile, it could never take the old drive's slot in that group.
func replacesSoon(t metadata.Topology, drive, old layout.DriveID) bool {
	if old.IsZero() {
		return false
	}
	holds := func(s layout.DriveID) bool {
		return slices.ContainsFunc(t.Groups, func(g layout.Group) bool { return slices.Contains(g.Slots, s) })
	}
	state := t.DriveState(old)
	return state.State != metadata.DriveDead && state.Successor.IsZero() && !holds(drive) && holds(old)
}

func (c *Controller) awaits(drive layout.DriveID) bool {
	since, awaited := c.awaited[drive]
	return awaited && c.since(since) < awaitLimit
}

func (c *Controller) awaitsAny() bool {
	for drive := range c.awaited {
		if c.awaits(drive) {
			return true
		}
	}
	return false
}
