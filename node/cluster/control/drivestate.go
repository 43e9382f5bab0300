package control

import (
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file decides when a drive is automatically marked out, so that its data is rebuilt on other drives, and
// when it is marked in again. metadata.DriveState is the state of a drive: in, draining, out or dead. A "fenced" drive
// refuses writes after an I/O failure.

// nextDriveState returns the new state of the first drive whose state should change. It returns false if no change
// is due.
func (c *Controller) nextDriveState(t metadata.Topology, now time.Time) (metadata.DriveState, bool) {
	for _, s := range t.Stores {
		d := t.DriveState(s.ID)
		state, reason := c.desiredState(t, s, d, now)
		if state != d.State && (state != metadata.DriveOut || MayMarkOut(t, s, c.answers)) {
			d.State, d.Reason, d.Auto = state, reason, true
			return d, true
		}
	}
	return metadata.DriveState{}, false
}

// desiredState returns the state that drive s should have, and the reason if that is a change. d is the current
// state. The decision is based on c.seen, which holds the results of the leader's periodic polls of each node.
//
// desiredState never overrides an operator who has drained the drive or marked it out. It never marks a drive dead
// either, because a node that runs without the drive may find the drive again.
func (c *Controller) desiredState(t metadata.Topology, s metadata.Drive, d metadata.DriveState, now time.Time) (metadata.DriveStateRecord, string) {
	node := c.seen[s.Node]
	if node == nil || d.State == metadata.DriveDead {
		return d.State, ""
	}
	byOperator := d.Version > 0 && !d.Auto && d.State != metadata.DriveIn
	fenced := node.answers && slices.Contains(node.report.Fenced, s.ID)
	since, missing := node.missing[s.ID]
	absent := !node.answers && !c.cfg.Gossips(s.Node)
	switch {
	case byOperator:
		return d.State, ""
	case fenced:
		return metadata.DriveOut, "the drive failed and was fenced"
	case (missing || absent) && inMaintenance(t, s.Node, now):
		return d.State, ""
	case missing && now.Sub(since) < c.cfg.Grace:
		return d.State, ""
	case missing:
		return metadata.DriveOut, fmt.Sprintf("the drive has been missing for %s", c.cfg.Grace)
	case absent && now.Sub(node.asked) >= c.cfg.Grace:
		return metadata.DriveOut, fmt.Sprintf("the node has been offline for %s", c.cfg.Grace)
	case node.answers && d.State == metadata.DriveOut && !node.report.Starting:
		return metadata.DriveIn, "the drive is back online"
	}
	return d.State, ""
}

// inMaintenance reports whether the node is in a maintenance period that an operator has announced. Maintenance
// does not pause the grace period. So if the grace period has passed and the node is still offline when the
// maintenance ends, its drives are marked out immediately.
func inMaintenance(t metadata.Topology, node layout.NodeID, now time.Time) bool {
	return !t.MaintenanceEnd(node, now).IsZero()
}

// answers reports whether a node responded to the last poll.
func (c *Controller) answers(node layout.NodeID) bool {
	return c.seen[node] != nil && c.seen[node].answers
}

// MayMarkOut reports whether the controller may mark the given drive out without an operator. All of these
// conditions must hold:
//
//   - For each placement group that is still in use, the number of other drives on responsive nodes is at least
//     the group's number of slots.
//   - For each such group, the number of unresponsive nodes, apart from the drive's own node, is less than the
//     group's number of parity shards.
//   - The drive's zone has another drive on a responsive node, or consists of a single node.
//
// Drives that are already out or dead do not count as other drives, and a node that has only such drives does not
// count as unresponsive. If a condition does not hold, then either the data could not be rebuilt elsewhere, or a
// network failure is more likely than a drive failure.
func MayMarkOut(t metadata.Topology, lost metadata.Drive, answers func(layout.NodeID) bool) bool {
	zones, zoneNodes, silent, left := map[string]bool{}, map[layout.NodeID]bool{}, map[layout.NodeID]bool{}, 0
	for _, s := range t.Stores {
		if s.Zone == lost.Zone {
			zoneNodes[s.Node] = true
		}
		switch state := t.DriveState(s.ID).State; {
		case state >= metadata.DriveOut || s.ID == lost.ID:
		case answers(s.Node):
			zones[s.Zone] = true
			left++
		default:
			silent[s.Node] = true
		}
	}
	delete(silent, lost.Node)
	for _, g := range t.Groups {
		if g.Ended {
			continue
		}
		if left < len(g.Slots) || len(silent) >= int(g.Scheme.Parity) {
			return false
		}
	}
	return zones[lost.Zone] || len(zoneNodes) == 1
}
