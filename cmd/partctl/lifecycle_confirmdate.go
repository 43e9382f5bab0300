package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newLifecycleConfirmDate(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "confirm-date DATE",
		Short: "Confirm today's date after the clock has jumped ahead",
		Long: `Confirm that the cluster's clock is right. After a jump of over 35 days, such as
a long shutdown, lifecycle rules and governance locks catch up only gradually.
This command ends that delay, and the next scan deletes what has expired.

Type today's date as YYYY-MM-DD from a calendar, not from a node's clock. The
command is refused if the cluster's clock shows another day. It never shortens
a compliance lock.`,
		Example: "  partctl lifecycle confirm-date 2027-03-01",
		Args:    exactly("DATE"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if _, err := admin.ConfirmDate.Call(ctx, c, args[0]); err != nil {
			return err
		}
		return e.print(map[string]string{"date": args[0]}, func(w io.Writer) {
			fmt.Fprintf(w, "Confirmed that today is %s. Lifecycle rules and governance locks follow the clock.\n", args[0])
		})
	})
	return cmd
}
