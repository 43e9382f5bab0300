package drives

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
)

// This file checks the pace of the node's drives, and tells the other nodes about those that are busy, slow or stalled.

const (
	// comparedNodes is how many nodes are asked for the latencies of their drives while there is nothing to report.
	comparedNodes = 4
	// paceCallTimeout keeps a silent node from delaying the next check.
	paceCallTimeout = checkInterval * 3 / 4
	// trialBytes is the size of a trial write, which is about that of a chunk of a typical part.
	trialBytes = 2 << 20
	// The pause between trial writes is 10% of the time for which the drive has been slow, within these limits.
	minTrialPause, maxTrialPause = 2 * time.Second, time.Minute
)

// paceWatch is the state that Manager.WatchPace keeps for a drive.
type paceWatch struct {
	latest    atomic.Pointer[pace]
	tested    atomic.Bool // a trial write has ended since the last check
	bypassed  atomic.Bool // the drive hangs, and every group can be read without it
	lastTrial time.Time
}

// pace returns a copy of the result of the last check.
func (d *Drive) pace() *pace {
	if p := d.watch.latest.Load(); p != nil {
		return new(*p)
	}
	return new(pace)
}

// WatchPace looks for busy, slow and stalled drives until ctx ends. It never waits for a drive. While all drives keep up
// with their load, it causes no I/O and no traffic.
func (dm *Manager) WatchPace(ctx context.Context) error {
	var previous view.PaceReport
	var remote []time.Duration // latencies of other nodes' drives
	return tick.Every(ctx, checkInterval, func() error {
		var report view.PaceReport
		suspects := false
		for _, d := range dm.List() {
			p := dm.checkPace(ctx, d, remote)
			if p.stalled() {
				report.Stalled = append(report.Stalled, d.ID())
			} else if p.slowInUse() {
				report.Slow = append(report.Slow, d.ID())
			} else if p.busy() {
				report.Busy = append(report.Busy, d.ID())
			}
			suspects = suspects || p.poorSamples > 0 && p.awakeFor > 0
		}
		switch {
		case !report.Empty() || !previous.Empty():
			dm.open.View.NotePace(dm.cfg.Self, report)
			remote = dm.exchangePace(ctx, dm.otherNodes(), report, remote)
		case suspects:
			nodes := dm.otherNodes()
			remote = dm.exchangePace(ctx, nodes[:min(len(nodes), comparedNodes)], report, remote)
		}
		previous = report
		return nil
	})
}

// checkPace updates the pace of a drive, reacts to it, and returns it.
func (dm *Manager) checkPace(ctx context.Context, d *Drive, remote []time.Duration) *pace {
	before, p := d.pace(), d.pace()
	tested := d.watch.tested.Swap(false) // first, so that the activity includes the whole trial
	p.update(d.TakeActivity(), tested)
	var others []time.Duration
	if p.suspect() {
		others = append(dm.latencies(d), remote...)
	}
	p.compare(others)
	p.retired = dm.retired(d)
	d.watch.latest.Store(p)
	d.watch.bypassed.Store(p.hung() && dm.readableWithout(d))

	if p.stalled() || p.slowInUse() {
		dm.startTrial(ctx, d, p)
	}
	if p.stalledAwake() {
		dm.abandonMirror(d)
	}
	if p.retired {
		dm.removeStaleMirror(d)
	}
	switch {
	case p.slowFor > 0 && before.slowFor == 0, p.retired != before.retired:
		dm.open.Registry.PlaceMirror()
	case p.reportedSlow() && !before.reportedSlow():
		dm.cfg.Logger.Warn("drive is much slower than the others; uploads avoid it", "store", d.ID(), "dir", d.Dir, "latency", p.latency)
	case p.slowFor == 0 && before.reportedSlow():
		dm.cfg.Logger.Info("drive is no longer slow", "store", d.ID(), "dir", d.Dir)
	}
	return p
}

// retired reports whether the drive is out or dead, and other drives have all its data. Health ignores such a drive.
func (dm *Manager) retired(d *Drive) bool {
	t, _ := dm.open.Registry.LocalTopology()
	if state := t.DriveState(d.ID()).State; state != metadata.DriveOut && state != metadata.DriveDead {
		return false
	}
	slots := plan.CountSlots(t)[d.ID()]
	return slots.Held+slots.Leaving == 0
}

// readableWithout reports whether all placement groups can be read without d.
func (dm *Manager) readableWithout(d *Drive) bool {
	left := *dm.open.View.Last()
	left.Drives = maps.Clone(left.Drives)
	delete(left.Drives, d.ID())
	return admin.CountGroups(&left).Unreadable == 0
}

// startTrial starts a write to a drive that uploads avoid, if one is due. Only its effect on the drive's activity
// matters.
func (dm *Manager) startTrial(ctx context.Context, d *Drive, p *pace) {
	id, err := dm.open.Attempts.Next()
	if err != nil || time.Since(d.watch.lastTrial) < min(max(p.slowFor/10, minTrialPause), maxTrialPause) {
		return
	}
	d.watch.lastTrial = time.Now()
	d.probes.paceTrial.Start(func() (struct{}, error) {
		defer d.watch.tested.Store(true)
		return struct{}{}, object.TrialWriteOf(ctx, d, id, trialBytes)
	})
}

// latencies returns the known latencies of this node's drives, except that of `skipped`, which may be nil.
func (ds *Set) latencies(skipped *Drive) (all []time.Duration) {
	for _, d := range ds.List() {
		if p := d.pace(); d != skipped && p.latency > 0 && !p.retired {
			all = append(all, p.latency)
		}
	}
	return all
}

// DataDirBusy reports whether the data directory shares its file system with a drive that is saturated but working.
func (ds *Set) DataDirBusy() bool {
	return slices.ContainsFunc(ds.List(), func(d *Drive) bool { return !d.separate && d.pace().busy() })
}

// otherNodes returns the other online nodes in random order.
func (ds *Set) otherNodes() []gossip.Member {
	nodes := slices.DeleteFunc(ds.cfg.Gossip.Members(), func(m gossip.Member) bool { return m.ID == ds.cfg.Self })
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// PaceResponse is the response to a view.PaceReport.
type PaceResponse struct {
	Latencies []time.Duration `json:"latencies_ns,omitempty"` // of the responding node's drives
}

// exchangePace sends the report to the nodes, and returns the latencies of their drives. If it learns none, it
// returns `known`. A node that does not get the report, such as one of an earlier release, relies on its timeouts.
func (dm *Manager) exchangePace(ctx context.Context, nodes []gossip.Member, report view.PaceReport, known []time.Duration) []time.Duration {
	ctx, cancel := context.WithTimeout(ctx, paceCallTimeout)
	defer cancel()
	latencies := slices.Concat(fanout.Map(nodes, func(m gossip.Member) []time.Duration {
		response, _ := calls.Ask[PaceResponse](ctx, dm.open.Calls, m.ID, calls.Pace, report)
		return response.Latencies
	})...)
	if len(latencies) == 0 {
		return known
	}
	return latencies
}

// HandlePace serves calls.Pace.
func (dm *Manager) HandlePace(_ context.Context, from layout.NodeID, report view.PaceReport) (PaceResponse, error) {
	dm.open.View.NotePace(from, report)
	return PaceResponse{Latencies: dm.latencies(nil)}, nil
}
