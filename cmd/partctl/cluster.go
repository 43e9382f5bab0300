package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newCluster(e *env) *cobra.Command {
	cmd := group("cluster", "Restart all nodes, or bootstrap a new cluster", newClusterRestart(e), newClusterBootstrap(e))
	cmd.Long = `Restart or upgrade all nodes, or bootstrap a new cluster from nodes that are
waiting for one. A first node bootstraps automatically.

To add or remove nodes, use "partctl node". To check a cluster, use "partctl health".`
	return cmd
}

func newClusterBootstrap(e *env) *cobra.Command {
	yes := false
	cmd := &cobra.Command{
		Use:   "bootstrap",
		Short: "Create a new, empty cluster from the nodes that are waiting",
		Long: `Create an empty cluster from all nodes that the contacted node can see. Other
nodes can join later. Use this when new nodes wait because they have seeds but
no bootstrap_expect setting.

If the nodes are waiting because their drives are not mounted, do not bootstrap.
Mount the drives instead: the existing cluster is on them.` + asksOrPreviews,
		Example: `  partctl cluster bootstrap
  partctl cluster bootstrap --yes`,
		Args: exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			f, err := c.FoundCluster(ctx, !yes)
			if err == nil && e.willAsk(yes) {
				if err = e.askFirst(ctx, yes, foundingWarning(f)+"This creates an empty cluster with nodes "+founders(f)+"."); err == nil {
					f, err = c.FoundCluster(ctx, false)
				}
			}
			if err != nil {
				return err
			}
			return e.print(f, func(w io.Writer) { showFounding(w, f) })
		}),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, yesApproves)
	return cmd
}

func founders(f admin.Founding) string {
	var names []string
	for _, n := range f.Nodes {
		names = append(names, n.Name)
	}
	return strings.Join(names, ", ")
}

func foundingWarning(f admin.Founding) string {
	if f.Before == "" {
		return ""
	}
	return "Warning: " + f.Before + ". Check that its drive is mounted.\n"
}

func showFounding(w io.Writer, f admin.Founding) {
	if !f.Cluster.IsZero() {
		fmt.Fprintf(w, "Created cluster %s with nodes %s.\n", f.Cluster, founders(f))
		return
	}
	fmt.Fprintf(w, "%sWould create an empty cluster with nodes %s.\nNothing was done. To proceed, add --yes.\n", foundingWarning(f), founders(f))
}
