package status

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/census"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/traffic"
)

// nodeFigures holds the statistics that one node contributes to Overview. They are not part of Report, a node's
// regular description of its state, because nodes request Reports constantly. These statistics are needed only
// while an operator has the overview open.
type nodeFigures struct {
	Node    layout.NodeID   `json:"node"` // earlier releases omit it
	Minutes traffic.Minutes `json:"minutes"`
	Heal    census.Progress `json:"heal"`
	Chunks  int64           `json:"chunk_bytes"` // total size of the chunks on the node's drives
}

// HandleFigures serves calls.Figures, the request for nodeFigures that Overview sends to every node. The progress
// of healing comes from the census, a periodic count of parts. HandleFigures also makes this node take its next
// census sooner, so that the progress stays current while an operator is watching.
func (cl *Cluster) HandleFigures(context.Context, layout.NodeID, struct{}) (nodeFigures, error) {
	cl.open.Census.Watched()
	heal, _ := cl.open.Census.Backlog()
	f := nodeFigures{Node: cl.cfg.Self, Minutes: cl.cfg.Instruments.Hour.Minutes(), Heal: heal}
	for _, s := range cl.open.Drives.List() {
		f.Chunks += s.Usage().LiveBytes
	}
	return f, nil
}

// Overview collects the data for the status page and for the overview page of the web console: the cluster's
// status, traffic, growth and background work.
func (cl *Cluster) Overview(ctx context.Context) (look admin.Look) {
	var figures []nodeFigures
	var asked sync.WaitGroup
	asked.Go(func() { // errors are ignored, because look.Nodes shows which nodes do not respond
		figures, _ = calls.Question[struct{}, nodeFigures]{Service: calls.Figures, Local: cl.HandleFigures, Timeout: calls.StatusTimeout}.AskAll(ctx, cl.cfg.Calls, cl.open.View.Nodes(), struct{}{})
	})
	var pending pendingWork
	asked.Go(func() { pending = cl.pending(ctx) })
	asked.Go(func() { look.Stored = cl.totalUsage(ctx) })
	topology, _ := cl.open.Registry.LocalTopology()
	look.Nodes = cl.nodesIn(ctx, topology)
	asked.Wait()
	look.Status = cl.status(topology, look.Nodes, pending)
	look.S3URL = cl.s3Endpoint()
	var chunks int64
	for _, f := range figures {
		chunks += f.Chunks
		for i, m := range f.Minutes {
			look.Minutes[i].Merge(m)
		}
	}
	look.Growth = cl.growth(look.Status.Scheme, chunks)
	for _, w := range []admin.Work{cl.healing(ctx, topology, look.Nodes, figures), cl.reencoding(look.Status.Scheme)} {
		if w.Left > 0 || w.Kind == "move" {
			look.Work = append(look.Work, w)
		}
	}
	return look
}

// s3Endpoint returns the URL at which clients reach this node's S3 API, or "" if the S3 API is disabled.
func (cl *Cluster) s3Endpoint() string {
	host, port, err := net.SplitHostPort(cl.cfg.Servers.Addrs().S3)
	if err != nil {
		return ""
	}
	if cl.open.S3URL != "" {
		return cl.open.S3URL
	}
	if self, ok := cl.cfg.Calls.Gossip.Member(cl.cfg.Self); ok && net.ParseIP(host).IsUnspecified() {
		host = self.Host
	}
	if cl.cfg.Servers.Certificate() != nil {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}

// totalUsage sums the usage of all buckets. It returns nil if the registry does not respond within
// calls.StatusTimeout.
func (cl *Cluster) totalUsage(ctx context.Context) *admin.Stored {
	ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
	defer cancel()
	buckets, err := cl.open.Registry.Usages(ctx)
	if err != nil {
		return nil
	}
	var all admin.Stored
	for _, b := range buckets {
		all.Objects += b.Objects
		all.Bytes += b.Bytes
		all.NoncurrentObjects += b.NoncurrentObjects
		all.NoncurrentBytes += b.NoncurrentBytes
		all.UploadBytes += b.UploadBytes
	}
	return &all
}

// growth estimates how fast the drives fill up. chunkBytes is the size of all chunks in the cluster.
//
// It assumes that new objects have the same storage overhead (chunk bytes per object byte) as the existing
// objects. The overhead is clamped between 1 and scheme.Parity+1. The upper limit is the overhead of small
// objects, which are stored as that many full copies instead of being erasure-coded.
func (cl *Cluster) growth(scheme layout.Scheme, chunkBytes int64) admin.Growth {
	u := cl.usageHistory.Load()
	if u == nil || len(*u) == 0 {
		return admin.Growth{}
	}
	overhead := float64(chunkBytes) / float64(max(1, (*u)[len(*u)-1].Bytes))
	return u.growth(min(max(overhead, 1), float64(scheme.Parity+1)))
}

// healing returns the progress and the estimated remaining time of healing in the whole cluster. The work includes
// moving slots to other drives, even if a move has not begun yet.
func (cl *Cluster) healing(ctx context.Context, t metadata.Topology, nodes []admin.Node, figures []nodeFigures) admin.Work {
	// on an error, policy is the zero value, so the estimate uses the bandwidth limit in this node's settings
	policy, _ := cl.open.Registry.RepairPolicy()
	w := admin.Work{Kind: "heal", What: "healing", Unit: "bytes", Paused: policy.Paused}
	fleet, measured := plan.Fleet(t, nodes, cl.open.Census.Tallies()), map[layout.NodeID]float64{}
	for _, f := range figures {
		w.Done, measured[f.Node] = w.Done+f.Heal.Done, f.Heal.Rate
		// The remaining work is known from two sources, which overlap. The forecast below predicts the leader's
		// slot moves, and counts the data of the slots that move. f.Heal.Left is the node's own count of the bytes
		// that it lacks. To avoid counting data twice, use f.Heal.Left only if no slot is moving to the node. The
		// forecast needs a number for each drive, but f.Heal.Left covers the whole node, so attribute all of it to
		// the node's first drive.
		i := slices.IndexFunc(nodes, func(node admin.Node) bool { return node.ID == f.Node && len(node.Stores) > 0 })
		if i < 0 {
			w.Left += f.Heal.Left
		} else if stores := nodes[i].Stores; !slices.ContainsFunc(stores, func(s admin.Store) bool { return s.Arriving > 0 }) && f.Heal.Left > 0 {
			fleet.Pending[stores[0].ID] = f.Heal.Left
		}
	}
	forecast := cl.forecast(fleet, t)
	w.Left += forecast.Bytes()
	for _, s := range forecast.Waiting {
		w.Left += fleet.Bytes[s.Group][s.Slot]
	}
	if len(forecast.Steps)+len(forecast.Waiting) > 0 || slices.ContainsFunc(plan.NeededGroups(t), layout.Group.AnyUnsettled) {
		w.Kind, w.What = "move", "moving slots to other drives"
	}
	// forecast.Waiting lists slots that must move but have no drive to move to; they make a time estimate
	// impossible
	if w.Left > 0 && !w.Paused && len(forecast.Waiting) == 0 {
		speed := cl.open.Load.Speed(ctx, policy, max(cl.open.View.Current().Holding(), 1))
		speed.Measured = measured
		w.SecondsLeft = new(forecast.Seconds(speed))
	}
	return w
}

// reencoding returns the progress of re-encoding existing parts after the erasure coding scheme was changed.
func (cl *Cluster) reencoding(to layout.Scheme) admin.Work {
	_, p := cl.open.Census.Backlog()
	return withTimeLeft(admin.Work{
		Kind: "scheme", What: fmt.Sprintf("re-encoding as %s", to), Unit: "bytes", Done: p.Done, Left: p.Left,
		Paused: cl.healingPaused() || cl.open.Background.SchemePaused(layout.StandardClass),
	}, p.Pace())
}

func (cl *Cluster) healingPaused() bool {
	policy, err := cl.open.Registry.RepairPolicy()
	return err == nil && policy.Paused
}

// withTimeLeft returns w with an estimate of the remaining time, given a pace in bytes per second. It makes no
// estimate if the work is paused or the pace is 0.
func withTimeLeft(w admin.Work, pace float64) admin.Work {
	if pace > 0 && !w.Paused {
		w.SecondsLeft = new(float64(w.Left) / pace)
	}
	return w
}
