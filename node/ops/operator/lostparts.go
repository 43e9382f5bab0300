package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/lost"
)

// lostTimeout limits the wait for one node's list of lost parts. A part is lost if too few of its chunks remain to
// read it.
const lostTimeout = 5 * time.Second

// LostEndpoint returns the route that lists the objects with lost parts. Each node records the lost parts that it
// finds, so the route merges the lists of all nodes.
func (o *Operator) LostEndpoint() admin.Binding { return admin.ListLost.Handle(o.listLost) }

func (o *Operator) listLost(ctx context.Context, q admin.LostQuery) (admin.LostList, error) {
	var uploads []layout.UploadID
	var incomplete admin.Lapses
	nodes := slices.DeleteFunc(o.open.Status.Nodes(ctx), admin.Node.Retired)
	for i, r := range fanout.Map(nodes, func(node admin.Node) lostReport { return o.lostOn(ctx, node.ID) }) {
		if nodes[i].IsFormer() {
			r.incomplete = "the data of its previous drives is not rebuilt yet"
		}
		if uploads = append(uploads, r.uploads...); r.incomplete != "" {
			incomplete = append(incomplete, admin.Lapse{NodeRef: nodes[i].Ref(), Detail: r.incomplete})
		}
	}
	list, err := lost.List(ctx, o.open.Registry, uploads, q.After, q.Limit)
	list.Incomplete = incomplete
	return list, err
}

// lostReport lists the uploads in which one node has found lost parts. Every part has an upload ID, even a part
// that a plain PUT created, so lost.List can find the affected objects from these IDs.
type lostReport struct {
	uploads    []layout.UploadID
	incomplete string // why the list may be incomplete, or "" if it is complete
}

// lostOn fetches the lostReport of one node, which may be this one.
func (o *Operator) lostOn(ctx context.Context, id layout.NodeID) (r lostReport) {
	ctx, cancel := context.WithTimeout(ctx, lostTimeout)
	defer cancel()
	var err error
	if r.uploads, err = o.open.Background.LostOn(ctx, id); err != nil {
		r.incomplete = "the node is offline, is starting, or cannot read its list; see partctl health"
	} else if len(r.uploads) >= lost.MaxParts {
		r.incomplete = fmt.Sprintf("the node records only %d parts; restore or delete these objects, then run partctl scrub run", lost.MaxParts)
	}
	return r
}
