package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/traffic"
)

// watchPatience bounds the question to one node behind a trace or a top.
const watchPatience = 3 * time.Second

// Watch implements admin.Service.
func (o operator) Watch(ctx context.Context, w traffic.Watch) (traffic.Seen, []admin.Silent, error) {
	nodes := slices.DeleteFunc(o.everybody(), func(n admin.NodeRef) bool { return w.Filter.Node != "" && n.Name != w.Filter.Node })
	if w.Nodes = len(nodes); w.Nodes == 0 {
		return traffic.Seen{}, nil, fmt.Errorf("%w: node %q", admin.ErrNotFound, w.Filter.Node)
	}
	answers, silent := question[traffic.Watch, traffic.Seen]{serviceWatch, o.handleWatch, watchPatience}.askAll(ctx, o.Node, nodes, w)
	all := traffic.Seen{Sums: traffic.Sums{}}
	for _, seen := range answers {
		all.Requests, all.Lost = append(all.Requests, seen.Requests...), all.Lost+seen.Lost
		all.Sums.Merge(seen.Sums)
	}
	ended := func(r traffic.Request) time.Time { return r.Time.Add(time.Duration(r.Seconds * float64(time.Second))) }
	slices.SortStableFunc(all.Requests, func(a, b traffic.Request) int { return ended(a).Compare(ended(b)) })
	return all, silent, nil
}

func (n *Node) handleWatch(_ context.Context, _ layout.NodeID, w traffic.Watch) (traffic.Seen, error) {
	return n.tap.Take(w)
}
