package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

func newFeed(e *env) *cobra.Command {
	return group("feed", "Show and resume the delivery of notifications and replication",
		newFeedStatus(e), newFeedFailures(e), newFeedResume(e), newFeedCopyBack(e), newFeedPrune(e), newFeedAcknowledge(e))
}

func newFeedStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "Show the lag, backlog and errors of each bucket and target",
		Long: `Show how far the notifications and the replication of each bucket are behind.

LAG is the age of the oldest change that is not delivered, and BACKLOG counts
such changes. LOST counts notifications that were dropped. FAILED counts keys
that replication could not copy and keeps retrying. A replication is shown as
idle only after its destination has confirmed that it has lost nothing.`,
		Example: "  partctl feed status\n  partctl feed status -o json",
		Args:    exactly(),
		RunE:    shows(e, (*admin.Client).FeedStatus, printFeeds),
	})
}

func printFeeds(w io.Writer, s admin.FeedStatus) {
	if len(s.Consumers) == 0 {
		fmt.Fprintln(w, "No bucket has active notification or replication rules.")
		return
	}
	t := newTable(w, "BUCKET", "TARGET", "KIND", "STATE", "LAG", "BACKLOG", "LOST", "FAILED")
	for _, c := range s.Consumers {
		bucket := terminal.Word(c.Bucket)
		if c.BucketDeleted {
			bucket += " (deleted)"
		}
		t.AppendRow(row(bucket, terminal.Word(c.Target), c.Kind, c.State, seconds(c.LagSeconds), c.Backlog, c.Lost, c.Failed))
	}
	t.Render()
	fmt.Fprintf(w, "\nWaiting changes take %s. The limits are %s per bucket and %s in total.\n",
		size(s.BacklogBytes), size(s.BucketLimitBytes), size(s.TotalLimitBytes))
	for _, c := range s.Consumers {
		if c.LastError != "" {
			fmt.Fprintf(w, "Last error from %s to %s: %s\n", terminal.Word(c.Bucket), terminal.Word(c.Target), oneLine(c.LastError))
		}
	}
	printFeedVerifications(w, s)
	h := health.OfFeeds(s)
	for _, hint := range []struct {
		applies bool
		text    string
	}{
		{h.Blocking.Count > 0, "A blocking target makes its bucket refuse writes until the backlog shrinks."},
		{h.Lagging.Count > 0, fmt.Sprintf("Warning: changes have been waiting for more than %.0f minutes.", admin.FeedLagWarning.Minutes())},
		{h.Filling.Count > 0 || h.TotalFilling, "Warning: waiting changes take more than half of a limit."},
		{h.Lost.Count > 0, `Notifications were lost. Tell the bucket owners, then run "partctl feed acknowledge".`},
		{h.Diverged.Count > 0, `A replica may have changes that its source lacks. Save them with "partctl feed copy-back", then see "partctl feed resume --help".`},
		{h.Paused.Count > 0, `Delivery is paused because the registry was restored. See "partctl feed resume --help".`},
		{slices.ContainsFunc(s.Consumers, func(c admin.FeedConsumer) bool { return c.Failed > 0 }), `List the failed keys with "partctl feed failures BUCKET".`},
	} {
		if hint.applies {
			fmt.Fprintln(w, hint.text)
		}
	}
}

// oneLine keeps another server's message from adding lines to the output.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func newFeedFailures(e *env) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:   "failures BUCKET",
		Short: "List the keys that replication could not copy",
		Long: `List the keys of a bucket whose replication has failed, with the last error of
each. They are retried until they succeed.`,
		Example: "  partctl feed failures photos",
		Args:    exactly("BUCKET"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if limit < 1 || limit > admin.MaxFeedFailures {
				return fmt.Errorf("%w: --limit must be between 1 and %d, not %d", errUsage, admin.MaxFeedFailures, limit)
			}
			l, err := c.FeedFailures(ctx, args[0], limit)
			if err != nil {
				return err
			}
			return e.print(l, func(w io.Writer) { printFeedFailures(w, l) })
		}),
	}
	cmd.Flags().IntVar(&limit, "limit", admin.DefaultFeedFailures, "show at most `N` keys")
	return cmd
}

func printFeedFailures(w io.Writer, l admin.FeedFailures) {
	if len(l.Failures) == 0 {
		fmt.Fprintln(w, "No key has failed.")
		return
	}
	t := newTable(w, "TARGET", "KEY", optional("SINCE"), "ERROR")
	for _, f := range l.Failures {
		t.AppendRow(row(terminal.Word(f.Target), terminal.Word(f.Key), timestamp(f.Since), oneLine(f.Error)))
	}
	t.Render()
	if l.Truncated {
		fmt.Fprintln(w, "More keys have failed. Raise --limit to see them.")
	}
}

func newFeedAcknowledge(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "acknowledge [BUCKET]",
		Short: "Mark lost notifications as seen, which clears the alert",
		Long: `Clear the feed_lost finding for one bucket, or for all buckets. The notifications
are not sent again, and LOST in "partctl feed status" keeps its total. The
finding returns if more are lost.`,
		Example: "  partctl feed acknowledge photos\n  partctl feed acknowledge",
		Args:    optionalBucket,
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			bucket := append(args, "")[0]
			if err := c.AcknowledgeLost(ctx, bucket); err != nil {
				return err
			}
			return e.printDone(bucket, "Acknowledged.")
		}),
	}
}

// optionalBucket refuses an empty name, which would otherwise select all buckets.
func optionalBucket(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return exactly("BUCKET")(cmd, args)
}
