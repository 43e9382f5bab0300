package admin

import (
	"context"
	"net/url"
	"time"

	"github.com/partstore/partstore/internal/traffic"
)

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

// The routes that observe client requests.
var (
	TraceRequests = reveals[TraceQuery, Trace]("GET /v1/trace").withFilter()
	ShowTop       = shows[TopQuery, Top]("GET /v1/top").withFilter()
)

// TraceQuery selects the requests to trace.
type TraceQuery struct {
	Watch  string `query:"watch"`
	Last   bool   `query:"last,orempty"`
	Filter url.Values
}

// TopQuery selects the requests to rank.
type TopQuery struct {
	By     string        `query:"by"`
	For    time.Duration `query:"for"`
	Filter url.Values
}

// Trace returns the requests that match a filter (traffic.Terms) and ended since the previous poll with the same random
// ID, on any node. Nodes keep requests for traffic.Lease after each poll except the last.
func (c *Client) Trace(ctx context.Context, id string, filter url.Values, last bool) (Trace, error) {
	return TraceRequests.Call(ctx, c, TraceQuery{id, last, filter})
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
	return ShowTop.Call(ctx, c, TopQuery{string(by), span, filter})
}

// withFilter adds a parameter for each of traffic.Terms. They share the request's field Filter.
func (e Endpoint[Q, R]) withFilter() Endpoint[Q, R] {
	e.route.addFilter()
	return e
}

func (ro *Route) addFilter() {
	field, _ := ro.request.FieldByName("Filter")
	for _, term := range traffic.Terms {
		ro.parameters = append(ro.parameters, parameter{name: term.Name, field: field.Index})
	}
}
