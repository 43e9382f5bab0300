package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
)

// topOrders are by what the rows of a top can be sorted; the most comes first.
var topOrders = map[string]func(admin.TopRow) float64{
	"requests": func(r admin.TopRow) float64 { return float64(r.Requests) },
	"bytes":    func(r admin.TopRow) float64 { return float64(r.Bytes) },
	"errors":   func(r admin.TopRow) float64 { return float64(r.Errors) },
	"p99":      func(r admin.TopRow) float64 { return r.P99 },
}

// topQuestion is what "top" is asked.
type topQuestion struct {
	by     traffic.By
	filter url.Values
	span   time.Duration
	order  string
	limit  int
}

func newTop(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "top [users|buckets|clients|ops|nodes|drives]",
		Short: "Show the busiest users, buckets, clients, operations or drives",
		Long: `Measure the requests on all nodes for a few seconds and group them, by user
unless you choose another grouping. Every request that finishes in that time is
counted. ERRORS counts responses with status 400 or higher. P50 and P99 are the
latencies of whole requests.

"partctl top drives" shows the reads and syncs of each drive, slowest first.`,
		Example: "  partctl top buckets --sort bytes\n  partctl top clients --status 403 --for 30s\n  partctl top drives --watch",
	}
	for _, by := range traffic.Bys {
		cmd.ValidArgs = append(cmd.ValidArgs, string(by))
	}
	var q topQuestion
	filter := addFilter(cmd)
	cmd.Flags().DurationVar(&q.span, "for", 3*time.Second, "measure for this `duration`")
	cmd.Flags().StringVar(&q.order, "sort", "", "sort by this `column`: requests, bytes, errors or p99 (default: requests; p99 for drives)")
	cmd.Flags().IntVar(&q.limit, "limit", 20, "maximum `number` of rows")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if q.filter, err = filter(ctx, c); err != nil {
			return err
		}
		if q.by = cmp.Or(traffic.By(strings.Join(args, " ")), traffic.ByUser); q.by == traffic.ByDrive {
			q.order = cmp.Or(q.order, "p99")
		}
		q.order = cmp.Or(q.order, "requests")
		if err := q.check(); err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		return e.top(ctx, c, q)
	})
	return e.watched(cmd)
}

func (q topQuestion) check() error {
	switch {
	case !slices.Contains(traffic.Bys, q.by):
		return fmt.Errorf("cannot group by %q; use one of %v", q.by, traffic.Bys)
	case q.by == traffic.ByDrive && len(q.filter) > len(q.filter["node"]):
		return fmt.Errorf("--node is the only filter for %s", q.by)
	case topOrders[q.order] == nil:
		return fmt.Errorf("invalid --sort %q; use requests, bytes, errors or p99", q.order)
	case q.span <= 0 || q.span > admin.MaxTop:
		return fmt.Errorf("invalid --for %s; use a duration above 0 and up to %s", q.span, admin.MaxTop)
	case q.limit < 1:
		return fmt.Errorf("invalid --limit %d; use 1 or more", q.limit)
	}
	return nil
}

// namedTop is the result of "top" with the names of its users.
type namedTop struct {
	admin.Top
	Rows []namedTopRow `json:"rows"`
}

type namedTopRow struct {
	admin.TopRow
	UserName string `json:"user_name,omitempty"`
}

func (e *env) top(ctx context.Context, c *admin.Client, q topQuestion) error {
	top, err := c.Top(ctx, q.by, q.filter, q.span)
	if err != nil {
		return err
	}
	of := topOrders[q.order]
	slices.SortStableFunc(top.Rows, func(a, b admin.TopRow) int { return cmp.Compare(of(b), of(a)) })
	top.Rows = top.Rows[:min(len(top.Rows), q.limit)]
	names, named := userNames{client: c}, namedTop{Top: top, Rows: []namedTopRow{}}
	for _, r := range top.Rows {
		n := namedTopRow{TopRow: r}
		if q.by == traffic.ByUser {
			n.UserName = names.of(ctx, r.Name)
		}
		named.Rows = append(named.Rows, n)
	}
	return e.print(named, func(w io.Writer) {
		if q.by == traffic.ByDrive {
			printTopDrives(w, top)
		} else {
			printTop(w, named)
		}
		if len(top.Rows) == 0 {
			fmt.Fprintf(w, "No requests in %s.\n", q.span)
		}
		printMissing(w, top.Missing)
	})
}

func printTop(w io.Writer, top namedTop) {
	perSecond := func(bytes int64) string { return size(int64(float64(bytes)/top.Seconds)) + "/s" }
	t := newTable(w, strings.ToUpper(strings.TrimSuffix(string(top.By), "s")), "REQUESTS", "IN", "OUT", "ERRORS", "P50", "P99")
	for _, r := range top.Rows {
		t.AppendRow(row(userLabel(r.Name, r.UserName), fmt.Sprintf("%.1f/s", float64(r.Requests)/top.Seconds), perSecond(r.BytesIn), perSecond(r.BytesOut),
			fmt.Sprintf("%.1f %%", 100*float64(r.Errors)/float64(r.Requests)), latency(r.P50), latency(r.P99)))
	}
	t.Render()
}

func printTopDrives(w io.Writer, top admin.Top) {
	t := newTable(w, "DRIVE", "RATE", "P50", "P99")
	for _, r := range top.Rows {
		t.AppendRow(row(terminal.Line(r.Name), fmt.Sprintf("%.1f/s", float64(r.Requests)/top.Seconds), latency(r.P50), latency(r.P99)))
	}
	t.Render()
}
