package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func newRaft(e *env) *cobra.Command {
	return group("raft", "Who leads the registry", newTransfer(e))
}

func newTransfer(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Have another voter lead the registry",
		Long: `Transfer gives leadership to NODE, or to the fastest other voter, and returns once
that one leads. Requests wait for the election. It is refused if the node has no
vote, is down, lags behind or lacks room.

The choice is not kept: the next election may have another winner.`,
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
		if to, err = findMember(members, args[0], false); err != nil {
			return err
		}
	}
	is, err := c.TransferLeadership(ctx, to)
	if err != nil {
		return err
	}
	return e.print(is, func(w io.Writer) { fmt.Fprintf(w, "%s leads, in term %d.\n", is.Leader.Name, is.Term) })
}
