package rebuildwait

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/control"
)

// Outlook is the part of the cluster's status that says whether a rebuild can proceed.
type Outlook struct {
	Nodes        []admin.Node
	Rebuilds     []admin.Rebuild
	Stuck        map[layout.DriveID]bool // see admin.Evidence
	AwaitingData bool                    // a restore onto new drives is unfinished
}

func (o Outlook) restoring() bool {
	return o.AwaitingData || slices.ContainsFunc(o.Nodes, func(n admin.Node) bool { return n.RestoreHold })
}

func (o Outlook) alive(node layout.NodeID) bool {
	return slices.ContainsFunc(o.Nodes, func(n admin.Node) bool { return n.ID == node && n.Alive })
}

// mustServe reports whether all other running nodes wait, and the named one is chosen to serve the clients.
func (o Outlook) mustServe(name string) bool {
	others := slices.DeleteFunc(slices.Clone(o.Nodes), func(n admin.Node) bool { return !n.Alive || n.Name == name })
	return len(others) > 0 && !slices.ContainsFunc(others, func(n admin.Node) bool { return n.RebuildWait == "" || n.Name < name })
}

// awaitsPeer reports whether a node is offline that is expected back with its drives.
func (o Outlook) awaitsPeer(t metadata.Topology) bool {
	return slices.ContainsFunc(o.Nodes, func(n admin.Node) bool {
		inService := func(s metadata.Drive) bool { return s.Node == n.ID && t.DriveState(s.ID).State < metadata.DriveOut }
		return !n.Alive && !n.IsFormer() && slices.ContainsFunc(t.Stores, inService)
	})
}

// canRebuild reports whether it is worth waiting for a slot.
func (w *Wait) canRebuild(o Outlook, t metadata.Topology, s slot) bool {
	if s.assigned() {
		return !slices.ContainsFunc(o.Rebuilds, func(r admin.Rebuild) bool { return r.Store == s.holder && r.Stalled && !r.Paused }) &&
			!o.Stuck[s.holder]
	}
	if t.DriveState(s.lost).State != metadata.DriveIn {
		return !o.Stuck[s.lost]
	}
	drive, _ := t.Store(s.lost)
	if drive.Node != w.cfg.Self {
		return !o.alive(drive.Node) && control.MayMarkOut(t, drive, o.alive)
	}
	return true // as soon as an operator makes the empty volume a drive
}

// obstacle is an observation that some slots cannot be rebuilt.
type obstacle struct {
	slots map[slot]bool
	view  *layout.View
}

func newObstacle(slots []slot, view *layout.View) *obstacle {
	o := &obstacle{slots: map[slot]bool{}, view: view}
	for _, s := range slots {
		o.slots[s] = true
	}
	return o
}

// covers reports whether the observation still applies: no slot was reassigned, and no drive has come online.
func (o *obstacle) covers(slots []slot, view *layout.View) bool {
	if o == nil {
		return false
	}
	for id, drive := range view.Drives {
		if drive.Alive && !o.view.Drives[id].Alive {
			return false
		}
	}
	return !slices.ContainsFunc(slots, func(s slot) bool { return !o.slots[s] })
}
