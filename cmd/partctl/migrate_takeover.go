package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

func newMigrateVolume(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "volume",
		Short: "Show the copy of the MinIO volume that the node runs on",
		Long: `Show how far "partd server" has copied the MinIO volume that it was started on,
what it could not take over, and the next step.

The exit status is 3 if the copy needs your attention. With --wait, it is also
3 if the copy is not complete in time.`,
		Example: `  partctl migrate volume
  partctl migrate volume --wait 12h`,
		Args: exactly(),
	}
	wait := cmd.Flags().Duration("wait", 0, "how long to wait until the node has nothing left to do (default: do not wait)")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		if *wait < 0 {
			return fmt.Errorf("%w: give --wait a positive duration, such as 1h", errUsage)
		}
		deadline := time.Now().Add(*wait)
		t, err := awaitTakeover(ctx, c, func(t admin.Takeover) bool { return !takeoverIsBusy(t) || !time.Now().Before(deadline) })
		if err != nil {
			return err
		}
		return degradedIf(t.NeedsAttention() || *wait > 0 && takeoverIsBusy(t), e.printTakeover(ctx, c, t))
	})
	return cmd
}

func newMigrateFree(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "free",
		Short: "Verify the copy of the MinIO volume, then delete MinIO's files",
		Long: `Read every object of the MinIO volume that the node runs on, and compare it with
its copy. If each one is equal, or was overwritten or deleted here, delete
MinIO's files. MinIO then no longer starts on the volume. Files that are not
MinIO's are kept and listed.

The node continues if you press Ctrl-C, and after a restart. The exit status is
3 if it has not deleted the files.`,
		Example: "  partctl migrate free --yes",
		Args:    exactly(),
	}
	var q admin.FreeRequest
	cmd.Flags().BoolVar(&q.DiscardUncopied, "discard-uncopied", false, "also delete the objects and users that have no verified copy, which loses them permanently")
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		will := "This verifies the copy, and then permanently deletes MinIO's files. You cannot go back to MinIO afterwards."
		if q.DiscardUncopied {
			will += "\nObjects and users that were not copied are lost."
		}
		if err := e.askFirst(ctx, *yes, will); err != nil {
			return err
		}
		if _, err := admin.FreeVolume.Call(ctx, c, q); err != nil {
			return err
		}
		t, err := awaitTakeover(ctx, c, func(t admin.Takeover) bool {
			return t.Problem != "" || t.State != admin.TakeoverVerifying && t.State != admin.TakeoverFreeing
		})
		if err != nil {
			return err
		}
		return degradedIf(t.State != admin.TakeoverFreed, e.print(t, func(w io.Writer) { printFreed(w, t) }))
	})
	return cmd
}

func newMigrateResync(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "resync",
		Short: "Take over what MinIO has changed in the volume since the first start",
		Long: `Copy the objects, buckets and users that MinIO has added to the volume that the
node runs on, and the objects that it has overwritten. Stop MinIO first.

What clients have written or deleted here is kept. MinIO's deletes, and its
changes to settings, tags, locks and existing users, are not repeated here.
The exit status is 3 if the changes could not be taken over.`,
		Example: "  partctl migrate resync",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if _, err := admin.ResyncVolume.Call(ctx, c, admin.None{}); err != nil {
				return err
			}
			t, err := awaitTakeover(ctx, c, func(t admin.Takeover) bool { return t.Problem != "" || t.State != admin.TakeoverResyncing })
			if err != nil {
				return err
			}
			return degradedIf(t.NeedsAttention() || t.Refusal != "", e.printTakeover(ctx, c, t))
		}),
	}
}

func takeoverIsBusy(t admin.Takeover) bool {
	return t.State != admin.TakeoverCopied && t.State != admin.TakeoverIncomplete && t.State != admin.TakeoverChanged && t.State != admin.TakeoverFreed
}

func awaitTakeover(ctx context.Context, c *admin.Client, done func(admin.Takeover) bool) (admin.Takeover, error) {
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		t, err := admin.ShowTakeover.Call(ctx, c, admin.None{})
		if err != nil || done(t) {
			return t, err
		}
		if err := tick.Sleep(ctx, pause); err != nil {
			return t, err
		}
	}
}

// maxFreeFindings limits the findings in the text output of "migrate free".
const maxFreeFindings = 20

// takeoverList is a list of findings with its heading.
type takeoverList struct {
	title string
	items []string
}

func takeoverLists(t admin.Takeover) []takeoverList {
	return []takeoverList{
		{"Warnings", t.Warnings}, {"Changed by MinIO", t.Changes}, {"Incomplete buckets", t.Incomplete},
		{"Without a verified copy", t.Uncopied}, {"Files that were kept", t.Kept},
		{"Lost access (restore what you need, then run: partctl migrate acknowledge)", t.LostAccess},
	}
}

// print shows the first limit items, and counts the others.
func (l takeoverList) print(w io.Writer, limit int) {
	if len(l.items) > 0 {
		fmt.Fprintln(w, l.title+":")
	}
	for _, item := range l.items[:limit] {
		fmt.Fprintln(w, " ", item)
	}
	if more := len(l.items) - limit; more > 0 {
		fmt.Fprintf(w, "  and %d more; to list them, run: partctl migrate volume\n", more)
	}
}

// printFreed prints the result of "migrate free". The lists share maxFreeFindings, so that a long one hides no other.
func printFreed(w io.Writer, t admin.Takeover) {
	lists := takeoverLists(t)
	limits, left := make([]int, len(lists)), maxFreeFindings
	for range maxFreeFindings {
		for i, list := range lists {
			if left > 0 && limits[i] < len(list.items) {
				limits[i]++
				left--
			}
		}
	}
	for i, list := range lists {
		list.print(w, limits[i])
	}
	printTakeoverProgress(w, t)
	printTakeoverStatus(w, t)
}

// printTakeover also shows the migrations of the incomplete buckets, which name the objects that have failed.
func (e *env) printTakeover(ctx context.Context, c *admin.Client, t admin.Takeover) error {
	var incomplete []admin.Migration
	for _, bucket := range t.Incomplete {
		if m, err := c.Migration(ctx, bucket, admin.DefaultMigrationFailures); err == nil {
			incomplete = append(incomplete, m)
		} else if !errors.Is(err, admin.ErrNotFound) {
			return err
		}
	}
	return e.print(t, func(w io.Writer) {
		printTakeoverProgress(w, t)
		for _, list := range takeoverLists(t) {
			list.print(w, len(list.items))
		}
		for _, m := range incomplete {
			fmt.Fprintln(w)
			describeMigration(w, m)
		}
		printTakeoverStatus(w, t)
	})
}

func printTakeoverProgress(w io.Writer, t admin.Takeover) {
	fmt.Fprintf(w, "MinIO volume %s: %s\n", terminal.Word(t.Dir), t.State)
	if t.State != admin.TakeoverFreed {
		fmt.Fprintf(w, "%d of %s finished. %d of %s left to copy (%s), %d failed.\n",
			t.Finished, countOf(t.Buckets, "bucket"), t.Left.Versions, countOf(t.Total.Versions, "version"), size(t.Left.Bytes), t.Failed)
	}
	if t.Verified.Versions > 0 {
		fmt.Fprintf(w, "Verified %s (%s).\n", countOf(t.Verified.Versions, "version"), size(t.Verified.Bytes))
	}
}

func printTakeoverStatus(w io.Writer, t admin.Takeover) {
	if t.Problem != "" {
		fmt.Fprintln(w, "Problem (the node keeps trying):", t.Problem)
	}
	if t.Refusal != "" {
		fmt.Fprintln(w, "The last request failed:", t.Refusal)
	}
	fmt.Fprintf(w, "Status: %s.\n", admin.DescribeTakeover(t.State))
}
