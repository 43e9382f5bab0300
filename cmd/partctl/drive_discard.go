package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newDriveDiscard(e *env) *cobra.Command {
	override, yes := "", false
	cmd := &cobra.Command{
		Use:   "discard-unreadable DRIVE",
		Short: "Discard the data that a drive cannot read",
		Long: `Permanently discard the data that a drive failed to read when it was opened. The
chunks that it can read stay. Objects that have no other copy become lost.

You need this only if "partctl health" keeps reporting drive_unreadable. If the
chunks can be rebuilt, the node discards the unreadable data automatically.

Without --override allow-data-loss, nothing is changed and the exit status is 4.` + driveNameHelp,
		Example: "  partctl drive discard-unreadable node3:/mnt/drive2 --override allow-data-loss",
		Args:    exactly("DRIVE"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			allowed, err := allowsDataLoss(override)
			if err != nil {
				return err
			}
			drives, err := drivesOf(ctx, c.AllNodes)
			if err != nil {
				return err
			}
			s, err := findDrive(drives, args[0])
			if err != nil {
				return err
			}
			return e.discardUnread(ctx, c, s, allowed, yes)
		}),
	}
	cmd.Flags().StringVar(&override, "override", "", "`name` of an override: allow-data-loss accepts the loss of the data")
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	return cmd
}

func (e *env) discardUnread(ctx context.Context, c *admin.Client, s listedDrive, allowed, yes bool) error {
	if s.Unread.Count == 0 {
		return fmt.Errorf("%w: no unreadable files are reported for %s; "+
			"the drive must be online, and the node that you ask must run 0.7 or later", admin.ErrRefused, s.label())
	}
	will := fmt.Sprintf("This permanently discards what %s cannot read in %s.\nChunks known to be missing from the drive: %d.",
		s.label(), s.Unread, s.MissingChunks)
	if !allowed {
		return fmt.Errorf("%w: nothing was done.\n%s\nTo accept that, add --override allow-data-loss", admin.ErrMargin, will)
	}
	if err := e.askFirst(ctx, yes, will); err != nil {
		return err
	}
	if _, err := admin.DiscardUnread.Call(ctx, c, admin.UnreadDiscard{Store: s.ID, AllowDataLoss: true}); err != nil {
		return err
	}
	return e.print(s.Unread, func(w io.Writer) {
		fmt.Fprintf(w, "Discarded the unreadable data of %s.\n", s.label())
		fmt.Fprintln(w, `After its next healing pass, "partctl object lost" lists any lost objects.`)
	})
}
