package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

// unformedLooks is how often --if-formed must find no cluster, because a new pod's network can refuse connections at first.
const unformedLooks = 3

// ifFormed adds --if-formed to a command that the chart runs before an upgrade, which may be the fix of a failed install.
func (e *env) ifFormed(cmd *cobra.Command) *cobra.Command {
	const help = "succeed without doing anything if every node of --admin is stopped, or has no cluster yet"
	only, run := cmd.Flags().Bool("if-formed", false, help), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*only {
			return run(cmd, args)
		}
		return e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if !staysUnformed(ctx, c) {
				return run(cmd, args)
			}
			return e.printDone(cmd.Name(), "No node is running as a member of a cluster, so nothing was done (--if-formed).")
		})(cmd, args)
	}
	return cmd
}

func staysUnformed(ctx context.Context, c *admin.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	looks := 0
	for range polls(ctx, time.Second) {
		if !c.Unformed(ctx) {
			break
		}
		if looks++; looks == unformedLooks {
			return true
		}
	}
	return false
}
