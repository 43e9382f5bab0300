package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/traffic"
)

// TrafficService observes the client requests on all nodes.
type TrafficService interface {
	// Watch is traffic.Tap.Take of all nodes, or of the one that the filter names. Requests
	// come in the order in which they ended.
	Watch(ctx context.Context, w traffic.Watch) (traffic.Seen, []Silent, error)
}

// Silent is a node whose data is missing from a response.
type Silent struct {
	NodeRef
	Why string `json:"why"`
}

// Trace holds the requests that ended since the previous poll.
type Trace struct {
	Requests []traffic.Request `json:"requests"`
	Lost     int64             `json:"lost"` // requests dropped because they arrived faster than they were polled
	Missing  []Silent          `json:"missing"`
}

var (
	traceRequests = reveals[traceQuery, Trace]("GET /v1/trace").withFilter()
	showTop       = shows[topQuery, Top]("GET /v1/top").withFilter()
)

type traceQuery struct {
	Watch  string `query:"watch"`
	Last   bool   `query:"last,orempty"`
	Filter url.Values
}

type topQuery struct {
	By     string        `query:"by"`
	For    time.Duration `query:"for"`
	Filter url.Values
}

// Trace returns the requests that match a filter (traffic.Terms) and ended since the previous poll with the same random
// ID, on any node. Nodes keep requests for traffic.Lease after each poll except the last.
func (c *Client) Trace(ctx context.Context, id string, filter url.Values, last bool) (Trace, error) {
	return traceRequests.Call(ctx, c, traceQuery{id, last, filter})
}

func (h *handler) trace(ctx context.Context, q traceQuery) (Trace, error) {
	filter, err := traffic.ParseFilter(q.Filter.Get)
	if err != nil {
		return Trace{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	w := traffic.Watch{ID: q.Watch, Filter: filter, Last: q.Last}
	if w.ID == "" || len(w.ID) > 64 {
		return Trace{}, fmt.Errorf("%w: watch is required: a random word of up to 64 bytes, the same in each request", ErrInvalid)
	}
	seen, missing, err := h.cfg.Service.Watch(ctx, w)
	return Trace{Requests: seen.Requests, Lost: seen.Lost, Missing: missing}, err
}

// Top summarizes the requests that ended within an interval.
type Top struct {
	By      traffic.By `json:"by"`
	Seconds float64    `json:"seconds"`
	Rows    []TopRow   `json:"rows"` // by name
	Missing []Silent   `json:"missing"`
}

// TopRow summarizes the requests of one user, bucket or other category. Times are in seconds.
type TopRow struct {
	Name     string  `json:"name"`
	Requests int64   `json:"requests"`
	Errors   int64   `json:"errors"` // of those
	Bytes    int64   `json:"bytes"`  // in and out
	BytesIn  int64   `json:"bytes_in"`
	BytesOut int64   `json:"bytes_out"`
	P50      float64 `json:"p50"`
	P99      float64 `json:"p99"`
}

// MaxTop is how long a Top may watch.
const MaxTop = 5 * time.Minute

// Top watches for the given time, and summarizes the requests that match a filter (traffic.Terms).
func (c *Client) Top(ctx context.Context, by traffic.By, filter url.Values, span time.Duration) (Top, error) {
	return showTop.Call(ctx, c, topQuery{string(by), span, filter})
}

func (h *handler) top(ctx context.Context, q topQuery) (_ Top, err error) {
	w := traffic.Watch{ID: rand.Text(), By: traffic.By(q.By)}
	if !slices.Contains(traffic.Bys, w.By) {
		return Top{}, fmt.Errorf("%w: by must be one of %v", ErrInvalid, traffic.Bys)
	}
	if w.Filter, err = traffic.ParseFilter(q.Filter.Get); err != nil {
		return Top{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if q.For <= 0 || q.For > MaxTop {
		return Top{}, fmt.Errorf("%w: for must be a duration of at most %s", ErrInvalid, MaxTop)
	}
	return h.sumUp(ctx, w, q.For)
}

// withFilter adds a parameter for each of traffic.Terms. They share the request's field Filter.
func (e Endpoint[Q, R]) withFilter() Endpoint[Q, R] {
	e.route.addFilter()
	return e
}

func (ro *route) addFilter() {
	field, _ := ro.request.FieldByName("Filter")
	for _, term := range traffic.Terms {
		ro.parameters = append(ro.parameters, parameter{name: term.Name, field: field.Index})
	}
}

// sumUp keeps a watch going for a span of time.
func (h *handler) sumUp(ctx context.Context, w traffic.Watch, span time.Duration) (Top, error) {
	top, sums := Top{By: w.By, Missing: []Silent{}}, traffic.Sums{}
	for began := time.Now(); ; w.Last = time.Since(began) >= span {
		top.Seconds = time.Since(began).Seconds()
		seen, missing, err := h.cfg.Service.Watch(ctx, w)
		if err != nil {
			return top, err
		}
		sums.Merge(seen.Sums)
		for _, m := range missing {
			if !slices.ContainsFunc(top.Missing, func(s Silent) bool { return s.ID == m.ID }) {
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

func topRows(sums traffic.Sums) []TopRow {
	rows := make([]TopRow, 0, len(sums))
	for name, s := range sums {
		rows = append(rows, TopRow{
			Name: name, Requests: s.Times.Count(), Errors: s.Errors, Bytes: s.BytesIn + s.BytesOut, BytesIn: s.BytesIn, BytesOut: s.BytesOut,
			P50: s.Times.Quantile(0.5), P99: s.Times.Quantile(0.99),
		})
	}
	slices.SortFunc(rows, func(a, b TopRow) int { return cmp.Compare(a.Name, b.Name) })
	return rows
}
