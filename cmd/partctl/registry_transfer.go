package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func newTransfer(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Transfer registry leadership to another voter",
		Long: `Transfer Raft leadership to NODE, or to the fastest other voter, and wait until
it is the leader. Client requests wait during the election. The transfer is
refused if NODE is not a voter, is offline, lags behind or is low on free space.

The choice is not permanent: another node may win the next election.`,
		Example: "  partctl registry transfer node2",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return exactly("[NODE]")(cmd, args)
		},
		RunE: e.runs(e.transfer),
	}
}

func (e *env) transfer(ctx context.Context, c *admin.Client, args []string) error {
	var to layout.NodeID
	if len(args) > 0 {
		members, err := c.Members(ctx)
		if err != nil {
			return err
		}
		name, err := unshared(ctx, c, args[0], currentNode)
		if err != nil {
			return err
		}
		if to, err = findMember(members, name, false); err != nil {
			return err
		}
	}
	is, err := c.TransferLeadership(ctx, to)
	if err != nil {
		return err
	}
	return e.print(is, func(w io.Writer) { fmt.Fprintf(w, "%s is now the leader (term %d).\n", is.Leader.Name, is.Term) })
}
