package status

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/ops/health"
)

// findingsInterval is the longest time between the leader's health checks. The checks run more often if OutGrace,
// the time after which an offline drive is marked out, is short.
const findingsInterval = 10 * time.Second

// WatchFindings runs until ctx ends. While this node is the leader, it periodically checks the cluster for
// findings, which are the problems that `partctl health` reports. It stores them for the metrics, and records an
// event when a finding begins and when it ends.
func (cl *Cluster) WatchFindings(ctx context.Context) error {
	// lasting tracks the findings that have begun and not ended. It is nil until this node has become the leader
	// and has loaded the earlier findings from the registry's events.
	var lasting *health.Lasting
	reset := func() {
		lasting = nil
		cl.leaderFindings.Store(nil)
		cl.driveCounts.Store(nil)
	}
	interval := findingsInterval
	if cl.open.Standalone {
		// A standalone node has no other nodes to call, so its checks are cheap and can run more often. An idle
		// standalone node stops writing, so that its drives can spin down. The shorter interval lets the node
		// write the events for its first findings before it becomes idle.
		interval /= 2
	}
	every := tunable.Fraction(cl.open.OutGrace, 8, interval)
	return tunable.EveryWhileLeading(ctx, cl.open.Registry.Leads, every, reset, func(ctx context.Context) {
		s, err := cl.Status(ctx)
		// If ctx was canceled, the calls to other nodes may have failed, and s would wrongly show those nodes as
		// unresponsive.
		if err != nil || ctx.Err() != nil {
			return // try again at the next interval
		}
		health.Assess(&s)
		cl.driveCounts.Store(&s.Stores)
		cl.leaderFindings.Store(&s.Reasons)
		if lasting == nil {
			events, err := cl.open.Manager.Events(ctx, admin.MaxEventLimit)
			if err != nil {
				return
			}
			lasting = health.NewLasting(health.Begun(events))
		}
		begins, ends := lasting.Look(s.Reasons)
		for _, r := range begins {
			event := metadata.Event{Kind: metadata.EventFindingBegins, Subject: r.Code, Reason: r.Code + ": " + r.Message}
			cl.open.Events.RecordAt(findingLevel(r, cl.plannedStop()), event)
		}
		for _, code := range ends {
			cl.open.Events.RecordEvent(metadata.Event{Kind: metadata.EventFindingEnds, Subject: code, Reason: code})
		}
	})
}

// expectedWhileStopped lists the findings that are a normal result of stopping a node, and do not affect clients.
var expectedWhileStopped = []string{admin.ReasonNodeDown, admin.ReasonGroupDegraded, admin.ReasonWithoutMargin}

// findingLevel returns the log level for a new finding. plannedStop is true if all offline nodes were shut down
// gracefully.
func findingLevel(r admin.Reason, plannedStop bool) slog.Level {
	switch {
	case r.Severity == admin.SeverityInfo, r.Code == admin.ReasonDriveUnchecked, plannedStop && slices.Contains(expectedWhileStopped, r.Code):
		return slog.LevelInfo
	case r.Severity == admin.SeverityCritical:
		return slog.LevelError
	}
	return slog.LevelWarn
}

// plannedStop reports whether at least one member is offline, and every offline member was shut down gracefully.
func (cl *Cluster) plannedStop() bool {
	stopped := false
	for _, s := range cl.open.Registry.Status().Servers {
		if _, online := cl.cfg.Calls.Gossip.Member(s.Node); online {
			continue
		}
		if stopped = cl.cfg.Calls.Gossip.Stopped(s.Node); !stopped {
			return false
		}
	}
	return stopped
}

// findingGauge is a prometheus.Collector with one series for each current finding. Normally only the leader
// exports findings. Any other node exports only a problem of its own: that it has no leader, cannot connect to the
// leader, or cannot use its copy of the registry.
type findingGauge struct {
	agent   *membership.Agent
	cluster *Cluster // nil until the registry is open
}

var findingDesc = prometheus.NewDesc("partstore_finding", "1 for each current health finding. Exported by the leader; without a leader, every node exports no_leader.", []string{"code", "severity"}, nil)

func (findingGauge) Describe(ch chan<- *prometheus.Desc) { ch <- findingDesc }

func (g findingGauge) Collect(ch chan<- prometheus.Metric) {
	var found []admin.Reason
	if g.cluster != nil {
		found = g.cluster.findings()
	}
	if s := g.agent.UnusableStatus(); s != nil {
		health.Assess(s)
		found = s.Reasons
	}
	for _, r := range found {
		ch <- prometheus.MustNewConstMetric(findingDesc, prometheus.GaugeValue, 1, r.Code, string(r.Severity))
	}
}

// findings returns the findings that findingGauge exports on a node with an open registry.
func (cl *Cluster) findings() []admin.Reason {
	switch s, found := cl.open.Registry.Status(), cl.leaderFindings.Load(); {
	case s.CutOff: // this node is a follower that cannot connect to the leader
		return []admin.Reason{{Code: admin.ReasonCutOff, Severity: admin.SeverityCritical}}
	case cl.open.Member.Removed():
		return []admin.Reason{{Code: admin.ReasonRemoved, Severity: admin.SeverityWarning}}
	case s.Leader.IsZero():
		return []admin.Reason{{Code: admin.ReasonNoLeader, Severity: admin.SeverityCritical}}
	case found != nil:
		return *found
	}
	return nil
}
