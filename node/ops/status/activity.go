package status

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/bottleneck"
	"github.com/partstore/partstore/node/ops/progress"
	"github.com/partstore/partstore/node/storage/census"
)

// activity is what a node is doing for clients and in the background. Earlier releases do not report it.
type activity struct {
	Traffic admin.Traffic  `json:"traffic,omitzero"`
	Backlog *census.Report `json:"backlog,omitempty"`

	Waits bottleneck.Report `json:"waits,omitzero"`
}

func (cl *Cluster) ownActivity() activity {
	hour := cl.cfg.Instruments.Hour.Minutes()
	recent := hour[len(hour)-2]
	recent.Merge(hour[len(hour)-1])
	seconds := float64(60 + time.Now().Second() + 1)
	load := admin.Load{
		Requests: float64(recent.Requests) / seconds,
		BytesIn:  float64(recent.BytesIn) / seconds,
		BytesOut: float64(recent.BytesOut) / seconds,
	}
	traffic := admin.Traffic{Load: load, Failed: recent.Failed, Nodes: 1}
	return activity{Traffic: traffic, Backlog: cl.open.Census.Report(), Waits: cl.ownWaits()}
}

func (cl *Cluster) activityOf(node layout.NodeID) activity {
	reported, _ := cl.activities.Load(node)
	a, _ := reported.(activity)
	return a
}

// traffic adds up the nodes that have just responded.
func (cl *Cluster) traffic(nodes []admin.Node) *admin.Traffic {
	var all admin.Traffic
	for _, n := range nodes {
		if n.AppliedIndex == nil {
			continue
		}
		one := cl.activityOf(n.ID).Traffic
		all.Requests += one.Requests
		all.BytesIn += one.BytesIn
		all.BytesOut += one.BytesOut
		all.Failed += one.Failed
		all.Nodes += one.Nodes
	}
	return &all
}

// addForecast sets s.Usable, s.Rebuilds and s.Work, unless the cluster is still forming. It returns the drives
// with data that must leave them, and that no other drive can take.
func (cl *Cluster) addForecast(ctx context.Context, s *admin.Status, t metadata.Topology, nodes []admin.Node, pending pendingWork) (stuck map[layout.DriveID]bool) {
	if t.Scheme().Data == 0 {
		return nil
	}
	c := progress.Cluster{
		Topology:  t,
		Now:       cl.open.Registry.RunningTime(),
		Nodes:     nodes,
		Tallies:   cl.open.Census.Tallies(),
		Pending:   pending.Pending,
		Reports:   map[layout.NodeID]*census.Report{},
		Rebalance: cl.open.Rebalance.Get(),
	}
	for _, n := range nodes {
		if report := cl.activityOf(n.ID).Backlog; report != nil {
			c.Reports[n.ID] = report
		}
	}
	var r progress.Rebuilding
	s.Usable, r = cl.forecasts.get(c)

	// on an error, policy is the zero value, so the estimate uses the bandwidth limit in this node's settings
	policy, _ := cl.open.Registry.RepairPolicy()
	leaderless := s.Leader == nil
	var seconds float64
	if r.Total.Left > 0 && !r.Total.Stalled && !policy.Paused && !leaderless && s.Groups.Unreadable == 0 {
		speed := cl.open.Load.Speed(ctx, policy, max(cl.open.View.Current().Holding(), 1))
		speed.Measured = c.Rates()
		seconds = r.Forecast.Seconds(speed)
	}
	for _, d := range r.Drives {
		d.Paused = policy.Paused
		d.Stalled = d.Stalled || leaderless
		if !d.Stalled {
			d.SecondsLeft = seconds
		}
		s.Rebuilds = append(s.Rebuilds, d)
	}
	if seconds > 0 && r.Total.Waiting == 0 && !slices.ContainsFunc(r.Drives, func(d admin.Rebuild) bool { return d.Stalled }) {
		r.Total.SecondsLeft = &seconds
	}

	narrow, scheme := c.NarrowParts(), c.SchemeChange()
	narrow.Stalled = narrow.Left > 0 && !cl.hasWritableGroup()
	scheme.Paused = cl.open.Background.SchemePaused(layout.StandardClass)
	for _, w := range []admin.Work{r.Total, narrow, scheme} {
		w.Paused = w.Paused || policy.Paused
		w.Stalled = w.Stalled || leaderless
		if w.Paused || w.Stalled {
			w.SecondsLeft = nil
		}
		if w.Kind != "" {
			s.Work = append(s.Work, w)
		}
	}
	stuck = map[layout.DriveID]bool{}
	for _, step := range r.Forecast.Waiting {
		stuck[step.From] = true
	}
	return stuck
}

// hasWritableGroup reports whether a large part would get the full scheme now.
func (cl *Cluster) hasWritableGroup() bool {
	const unknownSize = -1
	p, err := layout.Place(cl.open.View.Current(), layout.AttemptID{}, unknownSize)
	return err == nil && p.Group.IsFull(p.Scheme, unknownSize)
}

// forecastCache holds what follows from the last forecast of slot moves. A forecast is expensive in a large
// cluster, and status is polled frequently.
type forecastCache struct {
	mu         sync.Mutex
	usable     *admin.Usable
	rebuilding progress.Rebuilding
	until      time.Time
}

// In a cluster with more than smallCluster placement groups, a forecast expires after forecastCacheFactor times
// the duration of its computation. In a smaller cluster it is not cached.
const smallCluster, forecastCacheFactor = 256, 20

func (f *forecastCache) get(c progress.Cluster) (*admin.Usable, progress.Rebuilding) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if began := time.Now(); !began.Before(f.until) {
		f.rebuilding = c.Rebuilding()
		f.usable = admin.UsableOf(f.rebuilding.Forecast, c.Nodes)
		if len(c.Topology.Groups) > smallCluster {
			f.until = time.Now().Add(forecastCacheFactor * time.Since(began))
		}
	}
	return f.usable, f.rebuilding
}
