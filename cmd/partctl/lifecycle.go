package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newLifecycle(e *env) *cobra.Command {
	rules := lifecycleCommands(e)
	return group("lifecycle", "Delete old objects and versions automatically", newLifecycleSet(e), rules.newShow(), rules.newRemove(),
		newLifecycleStatus(e), newLifecycleConfirmDate(e))
}

func newLifecycleStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "Show when lifecycle rules last ran and what they deleted",
		Long: `Show each node's lifecycle scans. The leader applies the lifecycle rules of all
buckets, so a node that has never been the leader shows no scan. Scans run once an
hour, or less often if they take long, but at least once a day.

FAILED BUCKETS counts the buckets that the last scan could not finish; the next
scan retries them. LOCKED counts the expired versions that the last scan kept
because of object lock. EXPIRED objects, deleted noncurrent VERSIONS, deleted
MARKERS and ABORTED uploads are totals since the node started.`,
		Example: "  partctl lifecycle status",
		Args:    exactly(),
		RunE:    e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.lifecycleStatus(ctx, c) }),
	})
}

// nodeLifecycle is one node's line.
type nodeLifecycle struct {
	Node      admin.NodeRef    `json:"node"`
	Leads     bool             `json:"leads"`
	Lifecycle *admin.Lifecycle `json:"lifecycle"`
	Held      bool             `json:"held,omitempty"` // by a restore, in the whole cluster
}

func (e *env) lifecycleStatus(ctx context.Context, c *admin.Client) error {
	list, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	held := slices.ContainsFunc(list.Nodes, func(n admin.Node) bool { return n.RestoreHold })
	nodes := make([]nodeLifecycle, len(list.Nodes))
	for i, n := range list.Nodes {
		nodes[i] = nodeLifecycle{n.Ref(), n.Role == admin.RoleLeader, n.Lifecycle, held}
	}
	return e.print(nodes, func(w io.Writer) {
		t := newTable(w, "NODE", "LEADER", optional("SCAN STARTED"), optional("CURRENT BUCKET"), "LAST FULL SCAN", "NEXT SCAN", "FAILED BUCKETS", optional("LOCKED"), "EXPIRED", optional("VERSIONS"), optional("MARKERS"), optional("ABORTED"))
		for _, n := range nodes {
			leads := yesNo(n.Leads)
			if l := n.Lifecycle; l != nil {
				next := "-"
				if n.Leads && !held && !l.Next.IsZero() {
					next = orNever(l.Next)
				}
				t.AppendRow(row(n.Node.Name, leads, orNever(l.Began), l.Bucket, orNever(l.Passed), next,
					l.Failed, l.Locked, l.Expired, l.ExpiredVersions, l.ExpiredMarkers, l.Aborted))
			} else {
				t.AppendRow(row(n.Node.Name, leads, "?", "?", "?", "?", "?", "?", "?", "?", "?", "?"))
			}
		}
		t.Render()
		if held {
			fmt.Fprintln(w, `Lifecycle rules are paused after a restore. "partctl registry release" resumes them.`)
		}
	})
}
