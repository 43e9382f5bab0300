package node

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// findInterval is how often the leader looks for what is wrong, or more often if the
// grace is short.
const findInterval = 10 * time.Second

// watchFindings has events say, while this node leads, what begins to be wrong with the
// cluster and when it ends.
func (n *Node) watchFindings(ctx context.Context) error {
	var lasting *admin.Lasting // nil: this node does not lead
	reset := func() {
		lasting = nil
		n.found.Store(nil)
		n.hardware.drives.Store(nil)
	}
	interval := findInterval
	if n.cfg.namesNoOthers() {
		interval /= 2 // it asks no other node, and records its first findings before it becomes idle
	}
	return n.everyOnLeader(ctx, min(n.cfg.OutGrace/8, interval), reset, func(ctx context.Context) {
		o := n.operator()
		s, err := o.Status(ctx)
		if err != nil || ctx.Err() != nil { // canceled calls make nodes look unresponsive
			return // the next look may say more
		}
		s.Assess()
		n.hardware.drives.Store(&s.Stores)
		n.found.Store(&s.Reasons)
		if lasting == nil {
			events, err := o.Events(ctx, admin.MaxEventLimit)
			if err != nil {
				return
			}
			lasting = admin.NewLasting(admin.Begun(events))
		}
		begins, ends := lasting.Look(s.Reasons)
		for _, r := range begins {
			n.tellEventAs(findingLevel(r, n.plannedStop()), metadata.Event{Kind: metadata.EventFindingBegins, Reason: r.Code + ": " + r.Message})
		}
		for _, code := range ends {
			n.tellEvent(metadata.Event{Kind: metadata.EventFindingEnds, Reason: code})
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
func (n *Node) plannedStop() bool {
	stopped := false
	for _, s := range n.registry.Status().Servers {
		if _, online := n.gossip.Member(s.Node); online {
			continue
		}
		if stopped = n.gossip.Stopped(s.Node); !stopped {
			return false
		}
	}
	return stopped
}

// findingGauge implements prometheus.Collector. The leader shows what is wrong with the
// cluster, and without a leader every node shows that.
type findingGauge struct{ node *Node }

var findingDesc = prometheus.NewDesc("partstore_finding", "1 for each current health finding. Exported by the leader; without a leader, every node exports no_leader.", []string{"code", "severity"}, nil)

func (findingGauge) Describe(ch chan<- *prometheus.Desc) { ch <- findingDesc }

func (g findingGauge) Collect(ch chan<- prometheus.Metric) {
	var found []admin.Reason
	if reasons := g.node.found.Load(); reasons != nil {
		found = *reasons
	}
	if g.node.isOpen() && g.node.registry.Status().Leader.IsZero() {
		found = []admin.Reason{{Code: admin.ReasonNoLeader, Severity: admin.SeverityCritical}}
	}
	if g.node.registryStatus().CutOff { // it does not lead, so it has no other findings
		found = []admin.Reason{{Code: admin.ReasonCutOff, Severity: admin.SeverityCritical}}
	}
	if s := g.node.unusableStatus(); s != nil {
		s.Assess()
		found = s.Reasons
	}
	for _, r := range found {
		ch <- prometheus.MustNewConstMetric(findingDesc, prometheus.GaugeValue, 1, r.Code, string(r.Severity))
	}
}
