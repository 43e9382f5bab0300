package node

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/traffic"
)

// nodeFigures is what a node adds to an overview, besides its status. Nodes ask each other for
// that all the time, and for this only while somebody looks.
type nodeFigures struct {
	Node    layout.NodeID   `json:"node"` // earlier releases omit it
	Minutes traffic.Minutes `json:"minutes"`
	Heal    progress        `json:"heal"`
	Chunks  int64           `json:"chunk_bytes"` // on its stores
}

func (n *Node) handleFigures(context.Context, layout.NodeID, struct{}) (nodeFigures, error) {
	n.lookedAt.Store(true)
	f := nodeFigures{Node: n.id, Minutes: n.hour.Minutes(), Heal: n.backlog().heal}
	for _, s := range n.ownStores() {
		f.Chunks += s.Usage().LiveBytes
	}
	return f, nil
}

func (n *Node) backlog() backlog {
	if c := n.census.Load(); c != nil {
		return c.backlog
	}
	return backlog{}
}

// Look implements admin.Service.
func (o operator) Look(ctx context.Context) (look admin.Look, err error) {
	var figures []nodeFigures
	var asked sync.WaitGroup
	asked.Go(func() { // who is silent shows in Nodes
		figures, _ = question[struct{}, nodeFigures]{serviceFigures, o.handleFigures, statusTimeout}.askAll(ctx, o.Node, o.everybody(), struct{}{})
	})
	asked.Go(func() { look.Stored = o.totalUsage(ctx) })
	topology, _ := o.registry.LocalTopology()
	look.Nodes = o.nodesIn(ctx, topology)
	asked.Wait()
	look.Status = o.status(topology, look.Nodes)
	look.S3URL = o.s3Endpoint()
	var chunks int64
	for _, f := range figures {
		chunks += f.Chunks
		for i, m := range f.Minutes {
			look.Minutes[i].Merge(m)
		}
	}
	look.Growth = o.growth(look.Status.Scheme, chunks)
	for _, w := range []admin.Work{o.healing(ctx, topology, look.Nodes, figures), o.reencoding(look.Status.Scheme)} {
		if w.Left > 0 || w.Kind == "move" {
			look.Work = append(look.Work, w)
		}
	}
	return look, nil
}

// s3Endpoint returns the URL at which clients reach this node's S3 API, or "" if that is off.
func (n *Node) s3Endpoint() string {
	host, port, err := net.SplitHostPort(n.Addrs().S3)
	if err != nil {
		return ""
	}
	if _, public, _ := n.cfg.publicURLs(); public != "" {
		return public
	}
	if self, ok := n.gossip.Member(n.id); ok && net.ParseIP(host).IsUnspecified() {
		host = self.Host
	}
	if n.certificate != nil {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}

// totalUsage adds up the counters of the buckets. It returns nil if the registry does not respond soon.
func (n *Node) totalUsage(ctx context.Context) *admin.Stored {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	buckets, err := n.registry.Usages(ctx)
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

// growth expects new objects to take as many bytes of chunks as those there are: between one
// copy, and one more for each parity chunk, as small ones do.
func (n *Node) growth(scheme layout.Scheme, chunkBytes int64) admin.Growth {
	u := n.usage.Load()
	if u == nil || len(*u) == 0 {
		return admin.Growth{}
	}
	overhead := float64(chunkBytes) / float64(max(1, (*u)[len(*u)-1].Bytes))
	return u.growth(min(max(overhead, 1), float64(scheme.Parity+1)))
}

// healing is what the healers of all nodes have to do, including the moves that have not begun.
func (n *Node) healing(ctx context.Context, t metadata.Topology, nodes []admin.Node, figures []nodeFigures) admin.Work {
	policy, _ := n.registry.RepairPolicy() // without it, the settings apply
	w := admin.Work{Kind: "heal", What: "healing", Unit: "bytes", Paused: policy.Paused}
	fleet, measured := plan.Fleet(t, nodes, n.tallies()), map[layout.NodeID]float64{}
	for _, f := range figures {
		w.Done, measured[f.Node] = w.Done+f.Heal.Done, f.Heal.Rate
		// A node to which nothing is moving knows better what it lacks. Any of its drives can stand for it.
		i := slices.IndexFunc(nodes, func(node admin.Node) bool { return node.ID == f.Node && len(node.Stores) > 0 })
		if i < 0 {
			w.Left += f.Heal.Left
		} else if stores := nodes[i].Stores; !slices.ContainsFunc(stores, func(s admin.Store) bool { return s.Arriving > 0 }) && f.Heal.Left > 0 {
			fleet.Pending[stores[0].ID] = f.Heal.Left
		}
	}
	forecast := n.forecast(fleet, t)
	w.Left += forecast.Bytes()
	for _, s := range forecast.Waiting {
		w.Left += fleet.Bytes[s.Group][s.Slot]
	}
	if len(forecast.Steps)+len(forecast.Waiting) > 0 || slices.ContainsFunc(plan.NeededGroups(t), layout.Group.AnyUnsettled) {
		w.Kind, w.What = "move", "moving slots to other drives"
	}
	if w.Left > 0 && !w.Paused && len(forecast.Waiting) == 0 { // slots that fit nowhere have no end
		speed := n.speed(ctx, policy, max(n.currentView().Holding(), 1))
		speed.Measured = measured
		w.SecondsLeft = new(forecast.Seconds(speed))
	}
	return w
}

// reencoding is what a change of scheme has to do.
func (n *Node) reencoding(to layout.Scheme) admin.Work {
	p := n.backlog().scheme
	return withEnd(admin.Work{
		Kind: "scheme", What: fmt.Sprintf("re-encoding as %s", to), Unit: "bytes", Done: p.Done, Left: p.Left,
		Paused: n.healingPaused() || n.schemePaused(layout.StandardClass),
	}, p.pace())
}

func (n *Node) healingPaused() bool {
	policy, err := n.registry.RepairPolicy()
	return err == nil && policy.Paused
}

func withEnd(w admin.Work, pace float64) admin.Work {
	if pace > 0 && !w.Paused {
		w.SecondsLeft = new(float64(w.Left) / pace)
	}
	return w
}
