package status

import (
	"context"
	"net"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// nodeFigures holds the statistics that one node contributes to Overview. They are not part of Report, a node's
// regular description of its state, because nodes request Reports constantly. These statistics are needed only
// while an operator has the overview open.
type nodeFigures struct {
	Node    layout.NodeID   `json:"node"`
	Minutes traffic.Minutes `json:"minutes"`
	Chunks  int64           `json:"chunk_bytes"` // total size of the chunks on the node's drives
}

// HandleFigures serves calls.Figures, the request for nodeFigures that Overview sends to every node. The progress
// of healing comes from the census, a periodic count of parts. HandleFigures also makes this node take its next
// census sooner, so that the progress stays current while an operator is watching.
func (cl *Cluster) HandleFigures(context.Context, layout.NodeID, struct{}) (nodeFigures, error) {
	cl.open.Census.Watched()
	f := nodeFigures{Node: cl.cfg.Self, Minutes: cl.cfg.Instruments.Hour.Minutes()}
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
	topology, _ := cl.open.Registry.LocalTopology()
	look.Nodes = cl.nodesIn(ctx, topology)
	asked.Wait()
	look.Status = cl.status(ctx, topology, look.Nodes, pending)
	if u := look.Status.Usage; u != nil {
		look.Stored = &u.Stored
	}
	look.S3URL = cl.s3Endpoint()
	var chunks int64
	for _, f := range figures {
		chunks += f.Chunks
		for i, m := range f.Minutes {
			look.Minutes[i].Merge(m)
		}
	}
	look.Growth = cl.growth(look.Status.Scheme, chunks)
	look.Work = look.Status.Work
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
