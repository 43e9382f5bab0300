package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/lost"
)

// lostTimeout limits the wait for one node's list of lost parts.
const lostTimeout = 5 * time.Second

// LostEndpoint lists the objects of the lost parts that any node has recorded.
func (o *Operator) LostEndpoint() admin.Binding { return admin.ListLost.Handle(o.listLost) }

func (o *Operator) listLost(ctx context.Context, q admin.LostQuery) (admin.LostList, error) {
	var uploads []layout.UploadID
	var incomplete admin.Lapses
	nodes := slices.DeleteFunc(o.open.Status.Nodes(ctx), admin.Node.Retired)
	for i, r := range fanout.Map(nodes, func(node admin.Node) lostReport { return o.lostOn(ctx, node.ID) }) {
		if uploads = append(uploads, r.uploads...); r.gap != "" {
			incomplete = append(incomplete, admin.Lapse{NodeRef: nodes[i].Ref(), Detail: r.gap})
		}
	}
	list, err := lost.List(ctx, o.open.Registry, uploads, q.After, q.Limit)
	list.Incomplete = incomplete
	return list, err
}

// lostReport is what one node has recorded.
type lostReport struct {
	uploads []layout.UploadID
	gap     string // why there may be more
}

func (o *Operator) lostOn(ctx context.Context, id layout.NodeID) (r lostReport) {
	ctx, cancel := context.WithTimeout(ctx, lostTimeout)
	defer cancel()
	var err error
	if id == o.cfg.Self {
		r.uploads, err = o.open.Background.HandleLost(ctx, id, struct{}{})
	} else {
		r.uploads, err = calls.Ask[[]layout.UploadID](ctx, o.cfg.Calls, id, calls.Lost, struct{}{})
	}
	if err != nil {
		r.gap = "the node is offline, is starting, or runs an older release"
	} else if len(r.uploads) >= lost.MaxParts {
		r.gap = fmt.Sprintf("the node records only %d parts; restore or delete these objects, then run partctl scrub run", lost.MaxParts)
	}
	return r
}
