package status

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/membership"
)

// findInterval is how often the leader looks for what is wrong, or more often if the
// grace is short.
const findInterval = 10 * time.Second

// WatchFindings has events say, while this node leads, what begins to be wrong with the
// cluster and when it ends.
func (cl *Cluster) WatchFindings(ctx context.Context) error {
	var lasting *admin.Lasting // nil: this node does not lead
	reset := func() {
		lasting = nil
		cl.found.Store(nil)
		cl.driveCounts.Store(nil)
	}
	interval := findInterval
	if cl.open.Standalone {
		interval /= 2 // it asks no other node, and records its first findings before it becomes idle
	}
	return tick.EveryWhileLeading(ctx, cl.open.Registry.Leads, min(cl.open.OutGrace/8, interval), reset, func(ctx context.Context) {
		s, err := cl.Status(ctx)
		if err != nil || ctx.Err() != nil { // canceled calls make nodes look unresponsive
			return // the next look may say more
		}
		s.Assess()
		cl.driveCounts.Store(&s.Stores)
		cl.found.Store(&s.Reasons)
		if lasting == nil {
			events, err := cl.open.Manager.Events(ctx, admin.MaxEventLimit)
			if err != nil {
				return
			}
			lasting = admin.NewLasting(admin.Begun(events))
		}
		begins, ends := lasting.Look(s.Reasons)
		for _, r := range begins {
			cl.open.Events.RecordAt(findingLevel(r, cl.plannedStop()), metadata.Event{Kind: metadata.EventFindingBegins, Reason: r.Code + ": " + r.Message})
		}
		for _, code := range ends {
			cl.open.Events.RecordEvent(metadata.Event{Kind: metadata.EventFindingEnds, Reason: code})
		}
	})
}

// expectedWhileStopped are the findings that stopping a node causes without affecting clients.
var expectedWhileStopped = []string{admin.ReasonNodeDown, admin.ReasonGroupDegraded, admin.ReasonWithoutMargin}

// findingLevel returns the log level for a new finding. plannedStop says that the offline nodes
// were all shut down gracefully.
func findingLevel(r admin.Reason, plannedStop bool) slog.Level {
	switch {
	case r.Severity == admin.SeverityInfo, r.Code == admin.ReasonDriveUnchecked, plannedStop && slices.Contains(expectedWhileStopped, r.Code):
		return slog.LevelInfo
	case r.Severity == admin.SeverityCritical:
		return slog.LevelError
	}
	return slog.LevelWarn
}

// plannedStop reports whether some members are offline and all of these were shut down gracefully.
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

// findingGauge implements prometheus.Collector. The leader shows what is wrong with the
// cluster, and without a leader every node shows that.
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
		s.Assess()
		found = s.Reasons
	}
	for _, r := range found {
		ch <- prometheus.MustNewConstMetric(findingDesc, prometheus.GaugeValue, 1, r.Code, string(r.Severity))
	}
}

// findings returns what findingGauge exports on a node with an open registry.
func (cl *Cluster) findings() []admin.Reason {
	switch s, found := cl.open.Registry.Status(), cl.found.Load(); {
	case s.CutOff: // it does not lead, so it has no other findings
		return []admin.Reason{{Code: admin.ReasonCutOff, Severity: admin.SeverityCritical}}
	case s.Leader.IsZero():
		return []admin.Reason{{Code: admin.ReasonNoLeader, Severity: admin.SeverityCritical}}
	case found != nil:
		return *found
	}
	return nil
}
