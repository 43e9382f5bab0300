package node

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/traffic"
)

// nodeFigures is what a node adds to an overview, besides its status. Nodes ask each other for
// that all the time, and for this only while somebody looks.
type nodeFigures struct {
	Minutes traffic.Minutes `json:"minutes"`
	Heal    progress        `json:"heal"`
	Chunks  int64           `json:"chunk_bytes"` // on its stores
}

func (n *Node) handleFigures(context.Context, layout.NodeID, struct{}) (nodeFigures, error) {
	n.lookedAt.Store(true)
	f := nodeFigures{Minutes: n.hour.Minutes(), Heal: n.backlog().heal}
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
	for _, w := range []admin.Work{o.healing(look.Status, figures), o.reencoding(look.Status.Scheme)} {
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

// healing is what the healers of all nodes have to do.
func (n *Node) healing(s admin.Status, figures []nodeFigures) admin.Work {
	w := admin.Work{Kind: "heal", What: "healing", Unit: "bytes", Left: n.backlog().queued, Paused: n.healingPaused()}
	if w.Left > 0 || s.Groups.Moving > 0 {
		w.Kind, w.What = "move", "moving slots to other drives"
	}
	pace := 0.0
	for _, f := range figures {
		w.Done, w.Left, pace = w.Done+f.Heal.Done, w.Left+f.Heal.Left, pace+f.Heal.pace()
	}
	return withEnd(w, pace)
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
