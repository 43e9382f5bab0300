package status

import (
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/bottleneck"
	"github.com/partstore/partstore/node/peer/links"
)

// ownWaits returns what uploads wait for on this node.
func (cl *Cluster) ownWaits() bottleneck.Report {
	r := bottleneck.Report{
		Writes: cl.cfg.Engine.Writes(),
		Sent:   links.RecentUsage(cl.cfg.Calls.Peers.Links()),
		Memory: describeQueue(cl.cfg.Memory.Stats()),
		Turns:  describeQueue(cl.cfg.Engine.TurnStats()),
	}
	for _, d := range cl.open.Drives.List() {
		if cl.cfg.Calls.Peers.Links().Busy(cl.cfg.Self, d.ID()) {
			r.BusyDrives = append(r.BusyDrives, d.ID())
		}
	}
	return r
}

// uploadLimits compares the nodes that have just responded.
func (cl *Cluster) uploadLimits(nodes []admin.Node, traffic *admin.Traffic) []admin.UploadLimit {
	var reported []bottleneck.Node
	for _, n := range nodes {
		if n.AppliedIndex != nil {
			reported = append(reported, bottleneck.Node{Node: n, Report: cl.activityOf(n.ID).Waits})
		}
	}
	return bottleneck.Find(reported, traffic.BytesIn > 0)
}
