package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newNodeMaintenance(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "maintenance NODE",
		Short: "Let a node be offline for a while without rebuilding its data",
		Long: `Announce work on a node. Until the maintenance ends, its drives are not marked
out for being offline or missing, so its data is not rebuilt elsewhere. The node
keeps serving until you stop it, and health shows the reduced redundancy.

The command makes the checks of "partctl node ok-to-stop" for this node and all
others in maintenance. If they fail, nothing is changed and the exit status is 4.
With --override allow-downtime, the maintenance starts anyway, and requests may
fail while the node is stopped. A stop deletes no data.

Run it again to set a new end. If the node is still offline at the end, the
rebuild starts as soon as it has been offline for out_grace in total.`,
		Example: `  partctl node maintenance node2 --for 4h
  partctl node maintenance node2 --end`,
		Args: exactly("NODE"),
	}
	var q admin.MaintenanceRequest
	cmd.Flags().DurationVar(&q.For, "for", 0, "how long the maintenance lasts from now; at most 72h")
	cmd.Flags().BoolVar(&q.DryRun, "dry-run", false, "show the result without changing anything")
	end := cmd.Flags().Bool("end", false, "end the maintenance now")
	override := cmd.Flags().String("override", "", "`name` of an override: allow-downtime starts the maintenance although the checks fail")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if *end == cmd.Flags().Changed("for") {
			return fmt.Errorf("%w: give either --for with a duration, such as --for 4h, or --end", errUsage)
		}
		if !*end && (q.For <= 0 || q.For > metadata.MaxMaintenance) {
			return fmt.Errorf("%w: --for must be more than 0 and at most 72h", errUsage)
		}
		switch q.AllowDowntime = *override != ""; {
		case q.AllowDowntime && *override != "allow-downtime":
			return fmt.Errorf("%w: unknown override %q; the only one is allow-downtime", errUsage, *override)
		case q.AllowDowntime && *end:
			return fmt.Errorf("%w: --end needs no override", errUsage)
		}
		node, err := findNodeOf(ctx, c, args[0])
		if err != nil {
			return err
		}
		if q.Node = node.ID; *end {
			return e.endMaintenance(ctx, c, node, q.DryRun)
		}
		return e.startMaintenance(ctx, c, node, q)
	})
	return cmd
}

func (e *env) startMaintenance(ctx context.Context, c *admin.Client, node admin.Node, q admin.MaintenanceRequest) error {
	m, err := admin.StartMaintenance.Call(ctx, c, q)
	if err != nil {
		return err
	}
	err = e.print(m, func(w io.Writer) {
		printStopVerdict(w, m.Stop)
		if m.Done {
			fmt.Fprintf(w, "Node %s is in maintenance until %s.\n", terminal.Word(node.Name), timestamp(m.Until))
		} else {
			fmt.Fprintln(w, "Nothing was done (--dry-run).")
		}
	})
	if err == nil && len(m.Stop.Problems) > 0 && !q.AllowDowntime {
		return admin.ErrMargin
	}
	return err
}

// maintenanceEnd is the result of "node maintenance --end".
type maintenanceEnd struct {
	Done             bool `json:"done"` // false after a dry run
	WasInMaintenance bool `json:"was_in_maintenance"`
}

func (e *env) endMaintenance(ctx context.Context, c *admin.Client, node admin.Node, dryRun bool) error {
	list, err := c.AllNodes(ctx)
	if err != nil {
		return err
	}
	result := maintenanceEnd{Done: !dryRun}
	for _, n := range list.Nodes {
		if n.ID != node.ID && n.Successor != node.ID { // the maintenance may have begun under a former identity
			continue
		}
		result.WasInMaintenance = result.WasInMaintenance || !n.MaintenanceUntil.IsZero()
		if !dryRun { // also if the list shows no maintenance, because that may lag
			if _, err := admin.EndMaintenance.Call(ctx, c, n.ID); err != nil {
				return err
			}
		}
	}
	return e.print(result, func(w io.Writer) {
		switch name := terminal.Word(node.Name); {
		case !result.WasInMaintenance:
			fmt.Fprintf(w, "Node %s is not in maintenance.\n", name)
		case dryRun:
			fmt.Fprintf(w, "Would end the maintenance of node %s. Nothing was done (--dry-run).\n", name)
		default:
			fmt.Fprintf(w, "Ended the maintenance of node %s.\n", name)
		}
	})
}
