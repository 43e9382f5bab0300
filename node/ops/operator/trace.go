package operator

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// watchTimeout limits the wait for one node's response to calls.Watch.
const watchTimeout = 3 * time.Second

// Watch serves "partctl trace" and "partctl top". It collects the recent client requests of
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

// Watcher is a function such as Operator.Watch.
type Watcher func(context.Context, traffic.Watch) (traffic.Seen, []admin.Silent, error)

// Endpoints binds the routes of "partctl trace" and "partctl top".
func (watch Watcher) Endpoints() []admin.Binding {
	return []admin.Binding{admin.TraceRequests.Handle(watch.serveTrace), admin.ShowTop.Handle(watch.serveTop)}
}

func (watch Watcher) serveTrace(ctx context.Context, q admin.TraceQuery) (admin.Trace, error) {
	filter, err := traffic.ParseFilter(q.Filter.Get)
	if err != nil {
		return admin.Trace{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	w := traffic.Watch{ID: q.Watch, Filter: filter, Last: q.Last}
	if w.ID == "" || len(w.ID) > 64 {
		return admin.Trace{}, fmt.Errorf("%w: watch is required: a random word of up to 64 bytes, the same in each request", admin.ErrInvalid)
	}
	seen, missing, err := watch(ctx, w)
	return admin.Trace{Requests: seen.Requests, Lost: seen.Lost, Missing: missing}, err
}

func (watch Watcher) serveTop(ctx context.Context, q admin.TopQuery) (_ admin.Top, err error) {
	w := traffic.Watch{ID: rand.Text(), By: traffic.By(q.By)}
	if !slices.Contains(traffic.Bys, w.By) {
		return admin.Top{}, fmt.Errorf("%w: by must be one of %v", admin.ErrInvalid, traffic.Bys)
	}
	if w.Filter, err = traffic.ParseFilter(q.Filter.Get); err != nil {
		return admin.Top{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	if q.For <= 0 || q.For > admin.MaxTop {
		return admin.Top{}, fmt.Errorf("%w: for must be a duration of at most %s", admin.ErrInvalid, admin.MaxTop)
	}
	return watch.sumUp(ctx, w, q.For)
}

// sumUp keeps a watch going for a span of time.
func (watch Watcher) sumUp(ctx context.Context, w traffic.Watch, span time.Duration) (admin.Top, error) {
	top, sums := admin.Top{By: w.By, Missing: []admin.Silent{}}, traffic.Sums{}
	for began := time.Now(); ; w.Last = time.Since(began) >= span {
		top.Seconds = time.Since(began).Seconds()
		seen, missing, err := watch(ctx, w)
		if err != nil {
			return top, err
		}
		sums.Merge(seen.Sums)
		for _, m := range missing {
			if !slices.ContainsFunc(top.Missing, func(s admin.Silent) bool { return s.ID == m.ID }) {
				top.Missing = append(top.Missing, m)
			}
		}
		if w.Last {
			top.Rows = topRows(sums)
			return top, nil
		}
		if err := tick.Sleep(ctx, min(traffic.Lease/3, span-time.Since(began))); err != nil {
			return top, err
		}
	}
}

func topRows(sums traffic.Sums) []admin.TopRow {
	rows := make([]admin.TopRow, 0, len(sums))
	for name, s := range sums {
		rows = append(rows, admin.TopRow{
			Name: name, Requests: s.Times.Count(), Errors: s.Errors, Bytes: s.BytesIn + s.BytesOut, BytesIn: s.BytesIn, BytesOut: s.BytesOut,
			P50: s.Times.Quantile(0.5), P99: s.Times.Quantile(0.99),
		})
	}
	slices.SortFunc(rows, func(a, b admin.TopRow) int { return cmp.Compare(a.Name, b.Name) })
	return rows
}
