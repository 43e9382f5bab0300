package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newRegistryReindex(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "reindex",
		Short: "Rebuild the registry's index",
		Long: `Delete the index that background tasks use, and build it again from the objects
and parts in the registry. Run this if "partctl health" reports a failed registry
audit. Wrong reference counts that the audit found are then corrected too. No
object is changed, and clients are served as usual.

The command returns at once, and "partctl status" shows the progress. Until the
index is complete, garbage collection and healing scan the registry, which is
slower. Running the command again restarts the build. The build pauses while the
registry's drives are full.`,
		Example: "  partctl registry reindex",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if err := c.Reindex(ctx); err != nil {
				return err
			}
			return e.printDone("reindex", `Rebuilding the index in the background. "partctl status" shows the progress.`)
		}),
	}
}
