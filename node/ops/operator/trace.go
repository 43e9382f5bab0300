package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// watchTimeout limits the wait for one node's response to calls.Watch.
const watchTimeout = 3 * time.Second

// Watch implements admin.Service for "partctl trace" and "partctl top". It collects the recent client requests of
// all nodes, or of the node that w.Filter names. It sorts the requests by the time at which they ended. It also
// returns the nodes that did not respond.
func (o *Operator) Watch(ctx context.Context, w traffic.Watch) (traffic.Seen, []admin.Silent, error) {
	nodes := slices.DeleteFunc(o.open.View.Nodes(), func(n admin.NodeRef) bool { return w.Filter.Node != "" && n.Name != w.Filter.Node })
	if w.Nodes = len(nodes); w.Nodes == 0 {
		return traffic.Seen{}, nil, fmt.Errorf("%w: node %q", admin.ErrNotFound, w.Filter.Node)
	}
	responses, silent := calls.Question[traffic.Watch, traffic.Seen]{Service: calls.Watch, Local: o.HandleWatch, Timeout: watchTimeout}.AskAll(ctx, o.cfg.Calls, nodes, w)
	all := traffic.Seen{Sums: traffic.Sums{}}
	for _, seen := range responses {
		all.Requests, all.Lost = append(all.Requests, seen.Requests...), all.Lost+seen.Lost
		all.Sums.Merge(seen.Sums)
	}
	ended := func(r traffic.Request) time.Time { return r.Time.Add(time.Duration(r.Seconds * float64(time.Second))) }
	slices.SortStableFunc(all.Requests, func(a, b traffic.Request) int { return ended(a).Compare(ended(b)) })
	return all, silent, nil
}

// HandleWatch serves calls.Watch. It returns this node's recent client requests that match w.
func (l *Local) HandleWatch(_ context.Context, _ layout.NodeID, w traffic.Watch) (traffic.Seen, error) {
	return l.cfg.Instruments.Tap.Take(w)
}
