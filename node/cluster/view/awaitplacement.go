package view

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
)

const (
	// reassignTimeout limits how long an upload waits for the leader to replace a failed drive in a placement
	// group. It also limits how long an upload waits for this node to finish starting.
	reassignTimeout = 8 * time.Second
	// StartPeriod is how long after it began to serve clients a node may be treated as still starting. After that
	// time, uploads do not wait for the node to finish starting.
	StartPeriod = time.Minute
	// startPoll is how often awaitStart checks whether the node has finished starting.
	startPoll = 20 * time.Millisecond
)

// AwaitPlacement is called when an upload finds too few writable drives, before the upload is refused. It waits
// for temporary causes to pass, so that the client sees a delay instead of an error. The caller then tries again
// to place the upload, which means to choose drives for it.
//
// AwaitPlacement first waits for this node to finish starting, and rechecks the drives that seem to be
// unavailable. It then keeps waiting, up to a timeout, if the cluster has enough writable drives, but no single
// placement group (a list of drives that an upload is written to) has enough of them. The leader fixes this by
// assigning other drives to a group.
func (tr *Tracker) AwaitPlacement(ctx context.Context) {
	tr.awaitStart(ctx)
	tr.recheckDrives(ctx)
	for began := time.Now(); ctx.Err() == nil; {
		t, version := tr.cfg.Registry.LocalTopology()
		if time.Since(began) >= reassignTimeout || !needsReassignment(t, tr.Current()) {
			return
		}
		select {
		case <-ctx.Done():
		case <-tr.cfg.Registry.TopologyChanged(version):
		case <-time.After(viewInterval / 4):
		}
	}
}

// awaitStart waits, for at most reassignTimeout, until hasStarted returns true. It returns immediately if the node
// has been serving clients for longer than StartPeriod.
func (tr *Tracker) awaitStart(ctx context.Context) {
	for began := time.Now(); time.Since(began) < reassignTimeout && time.Since(tr.cfg.ServingSince()) < StartPeriod; {
		if tr.hasStarted() || tick.Sleep(ctx, startPoll) != nil {
			return
		}
	}
}

// hasStarted reports whether this node has finished starting. The node must have registered with the cluster and
// announced its drives through gossip, and the cluster must have an erasure coding scheme. It is not enough that
// placement groups exist: a new cluster creates its groups first, and they accept no uploads until the scheme is
// set.
func (tr *Tracker) hasStarted() bool {
	self, _ := tr.cfg.Gossip.Member(tr.cfg.Self)
	t, _ := tr.cfg.Registry.LocalTopology()
	return tr.cfg.Attempts.Begun() && (len(self.Drives) > 0 || !tr.cfg.HasDrives()) && t.Scheme() != (layout.Scheme{})
}

// needsReassignment reports whether uploads are refused only because no placement group has enough writable
// drives, although the cluster as a whole does. It returns false if the drives are full or the scheme has no
// parity.
func needsReassignment(t metadata.Topology, view *layout.View) bool {
	if _, err := layout.Place(view, layout.AttemptID{}, -1); err == nil || errors.Is(err, layout.ErrDrivesFull) {
		return false
	}
	healthy := 0
	for _, s := range plan.Candidates(t) {
		if view.Writable(s.Drive) {
			healthy++
		}
	}
	return t.Scheme().Parity > 0 && healthy >= t.Scheme().FewestDrives()
}

// refreshTimeout limits how long recheckDrives waits for nodes that seem to be offline.
const refreshTimeout = 500 * time.Millisecond

// recheckDrives updates this node's view of which drives are online and writable. It contacts the nodes whose
// drives seem to be offline, and tests the drives that this node avoids after a failed write. Gossip alone is too
// slow: in a rolling restart, the next node can stop before gossip reports that the previous node is back.
func (tr *Tracker) recheckDrives(ctx context.Context) {
	var offline []layout.NodeID
	for _, s := range tr.Current().Drives {
		if !s.Alive {
			offline = append(offline, s.Node)
		}
	}
	asking, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	tr.cfg.Gossip.Refresh(asking, offline)
	tr.Avoid.Recheck(ctx)
	tr.Refresh()
}
