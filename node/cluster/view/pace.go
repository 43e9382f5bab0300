package view

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/gossip"
	"github.com/partstore/partstore/node/peer/links"
)

// This file decides which drives uploads avoid. It has two sources: what each node reports about the I/O of its own
// drives, and this node's failed writes. See node/storage/drives/DESIGN.md.

const (
	// StalledAfter is how long a drive may make no progress before uploads continue without it.
	StalledAfter = 3 * time.Second
	// OfflineAfter is how long a drive may make no progress before it counts as offline. A sleeping drive needs
	// less time to spin up.
	OfflineAfter = 30 * time.Second
	// reportLifetime is how long a PaceReport applies. Its sender repeats it every second.
	reportLifetime = 5 * time.Second
	// giveUpAfter is how long a write waits for a drive that is already known to be stalled or offline.
	giveUpAfter = time.Second
)

// PaceReport lists the drives of one node that do not work at their normal pace. Nodes exchange it as JSON.
type PaceReport struct {
	Slow    []layout.DriveID `json:"slow,omitempty"`
	Stalled []layout.DriveID `json:"stalled,omitempty"`
	Busy    []layout.DriveID `json:"busy,omitempty"` // saturated, but working
}

// Empty reports whether all drives work at their normal pace.
func (r PaceReport) Empty() bool { return !r.hasFaults() && len(r.Busy) == 0 }

func (r PaceReport) hasFaults() bool { return len(r.Slow)+len(r.Stalled) > 0 }

type receivedReport struct {
	PaceReport
	at time.Time
}

func (r receivedReport) paceOf(id layout.DriveID) layout.Pace {
	switch {
	case time.Since(r.at) > reportLifetime:
		return layout.PaceNormal
	case slices.Contains(r.Stalled, id):
		return layout.PaceStalled
	case slices.Contains(r.Slow, id):
		return layout.PaceSlow
	}
	return layout.PaceNormal
}

// NotePace replaces the report of a node, which may be this one.
func (tr *Tracker) NotePace(node layout.NodeID, r PaceReport) {
	tr.mu.Lock()
	previous := tr.reports[node]
	tr.reports[node] = receivedReport{PaceReport: r, at: time.Now()}
	tr.mu.Unlock()
	tr.cfg.Peers.Links().NoteBusy(node, r.Busy, time.Now().Add(reportLifetime))
	if r.hasFaults() || previous.hasFaults() {
		tr.invalidate()
	}
}

// Busy reports whether a drive's node says that the drive is saturated but working. Its delays are then no fault.
func (tr *Tracker) Busy(id layout.DriveID) bool {
	return tr.cfg.Peers.Links().Busy(tr.Last().Drives[id].Node, id)
}

// WriteFailed makes uploads avoid a drive until it passes a trial. If the error concerns the drive's node or the
// network, they avoid all drives of that node. Otherwise an upload would need one try for each of them. The View is
// up to date when WriteFailed returns, because the caller immediately chooses other drives from it.
func (tr *Tracker) WriteFailed(id layout.DriveID, err error) {
	view := tr.Last()
	wholeNode := errors.Is(err, peer.ErrUnreachable) || errors.Is(err, links.ErrBlocked)
	outdated := false
	for _, s := range view.Drives {
		if s.ID == id || wholeNode && s.Node == view.Drives[id].Node {
			tr.Avoid.Add(s.ID, err)
			outdated = outdated || s.Writable
		}
	}
	if outdated {
		tr.Refresh()
	}
}

// GiveUp reports whether an upload should stop waiting for a drive on which it has made no progress since the given
// time. That is so if the drive is stalled or offline, and the other drives can store a part. A drive that is merely
// slow is waited for.
func (tr *Tracker) GiveUp(id layout.DriveID, since time.Time) bool {
	view := tr.Last()
	if s := view.Drives[id]; time.Since(since) < giveUpAfter || s.Alive && s.Pace != layout.PaceStalled {
		return false
	}
	p, err := layout.Place(view, layout.AttemptID{}, -1)
	return err == nil && !view.UsesPace(p, layout.PaceStalled)
}

// observe returns the state and pace of a drive as this node sees them. The arguments `state` and `pace` are what
// the drive's node has announced. err is the error for which this node avoids writing to the drive, or nil, and
// avoidedFor says for how long it has done so.
//
// A drive that only times out is first slow, then stalled, and finally offline, unless its node reports its pace.
func observe(state gossip.DriveStatus, pace layout.Pace, err error, avoidedFor time.Duration) (gossip.DriveStatus, layout.Pace) {
	switch {
	case !errors.Is(err, erasure.ErrSlow) && !errors.Is(err, context.DeadlineExceeded):
		return observedState(state, err), pace
	case pace != layout.PaceNormal:
		return state, pace
	case avoidedFor >= OfflineAfter:
		return gossip.DriveMissing, pace
	case avoidedFor >= StalledAfter || errors.Is(err, links.ErrBlocked):
		return state, layout.PaceStalled
	}
	return state, layout.PaceSlow
}

// avoidedFor returns for how long a drive has been avoided without load to explain it, and the latest error. The
// caller holds tr.mu.
func (tr *Tracker) avoidedFor(node layout.NodeID, id layout.DriveID) (time.Duration, error) {
	since, why := tr.Avoid.Since(id)
	if why == nil {
		delete(tr.lastBusy, id)
	} else if tr.cfg.Peers.Links().Busy(node, id) {
		tr.lastBusy[id] = time.Now()
	}
	return time.Since(links.Latest(since, tr.lastBusy[id])), why
}
