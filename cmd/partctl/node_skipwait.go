package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newNodeSkipWait(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "skip-wait NODE",
		Short: "Let a pod become ready before its lost volume is rebuilt",
		Long: `Override the wait of a Kubernetes pod that replaces a lost volume. Such a pod
stays unready until the data is rebuilt, so that no other pod is evicted.

Afterwards, an eviction can make objects unreadable, or lose them if it also
deletes a volume. The rebuild continues. The override survives a restart, but
does not apply to a volume that is lost later.`,
		Example: "  partctl node skip-wait partstore-2",
		Args:    exactly("NODE"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		node, err := findNodeOf(ctx, c, args[0])
		if err != nil {
			return err
		}
		result, err := admin.SkipWait.Call(ctx, c, node.ID)
		if err != nil {
			return err
		}
		return e.print(result, func(w io.Writer) {
			if name := terminal.Word(node.Name); result.Skipped {
				fmt.Fprintf(w, "Node %s no longer waits for the rebuild. Run \"partctl node ok-to-stop\" before you evict another pod.\n", name)
			} else {
				fmt.Fprintf(w, "Node %s is not waiting for a rebuild. Nothing was done.\n", name)
			}
		})
	})
	return cmd
}
