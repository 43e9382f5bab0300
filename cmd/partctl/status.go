package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "Show the cluster status",
		Long: `Show the health, fault tolerance, leader, voters, nodes, drives and placement
groups of the cluster, as seen by the node you ask. The exit status is 3 unless
health is ok.

Fault tolerance is how many more drives or nodes can fail at the same time
without losing data. A placement group is at risk while one of its drives is
offline.

To learn whether something is wrong and how to fix it, use "partctl health".`,
		Example: `  partctl status
  partctl status --watch
  partctl status -o json`,
		Args: exactly(),
		RunE: e.runs(e.status),
	})
}

func (e *env) status(ctx context.Context, c *admin.Client, _ []string) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := e.print(s, func(w io.Writer) { printStatus(w, s) }); err != nil {
		return err
	}
	if s.Health != admin.HealthOK {
		return errDegraded
	}
	return nil
}

func printStatus(w io.Writer, s admin.Status) {
	leader := "none known"
	if s.Leader != nil {
		leader = s.Leader.Name
	}
	var voters []string
	for _, v := range s.Voters {
		voters = append(voters, v.Name)
	}
	t := newTable(w)
	t.AppendRow(row("health", s.Health))
	for _, r := range s.Reasons {
		t.AppendRow(row("", r.Code+": "+r.Message))
	}
	t.AppendRow(row("cluster", s.Cluster))
	t.AppendRow(row("scheme", s.Scheme))
	t.AppendRow(row("fault tolerance", s.FaultTolerance()))
	t.AppendRow(row("seen by", fmt.Sprintf("%s, version %s", s.Node.Name, s.Version)))
	t.AppendRow(row("leader", fmt.Sprintf("%s, term %d", leader, s.Term)))
	t.AppendRow(row("voters", or(strings.Join(voters, " "))))
	t.AppendRow(row("registry digest", digest(s.Digest)))
	t.AppendRow(row("registry audit", registryAudit(s.Audit)))
	if s.IndexBuild != nil {
		t.AppendRow(row("registry index", fmt.Sprintf("building: %d rows done, about two for each object", s.IndexBuild.Rows)))
	}
	t.AppendRow(row("nodes", fmt.Sprintf("%d up, %d down", s.Nodes.Up, s.Nodes.Down)))
	for _, line := range offlineLines(s.Offline) {
		t.AppendRow(row("", line))
	}
	t.AppendRow(row("drives", fmt.Sprintf("%d up, %d down, %d fenced; %s of %s free", s.Stores.Up, s.Stores.Down,
		s.Stores.Fenced, size(s.Stores.FreeBytes), size(s.Stores.CapacityBytes))))
	if s.Usable != nil {
		appendUsable(t, s.Usable)
	}
	t.AppendRow(row("groups", fmt.Sprintf("%d: %d healthy, %d degraded, %d without redundancy, %d unreadable", s.Groups.Total,
		s.Groups.Whole, s.Groups.Degraded, s.Groups.WithoutMargin, s.Groups.Unreadable)))
	t.AppendRow(row("parts at risk", atRisk(s.Groups)))
	if s.Queue != nil {
		t.AppendRow(row("queued requests", s.Queue.String()))
	}
	t.Render()
}

func appendUsable(t table.Writer, u *admin.Usable) {
	t.AppendRow(row("usable", fmt.Sprintf("%s of %s free for objects", size(u.FreeBytes), size(u.CapacityBytes))))
	if limits := u.RebuildLimits(); limits != "" {
		t.AppendRow(row("can rebuild", limits))
	}
}

func digest(d *admin.Digest) string {
	if d == nil {
		return "none yet"
	}
	return fmt.Sprintf("%.16s at index %d, identical on %d of %d nodes", d.Sum, d.Index, d.Equal, d.Asked)
}

func registryAudit(a *admin.RegistryAudit) string {
	if a == nil {
		return "none yet"
	}
	verdict := "passed"
	if len(a.Problems)+len(a.IndexProblems) > 0 {
		verdict = "FAILED"
	}
	if a.Began.IsZero() {
		return verdict + " before this node started"
	}
	return fmt.Sprintf("%s %s ago", verdict, age(time.Since(a.Began)))
}

func atRisk(g admin.GroupCounts) string {
	if g.AtRisk == 0 {
		return "none"
	}
	return fmt.Sprintf("those in %d of %d groups", g.AtRisk, g.Total)
}
