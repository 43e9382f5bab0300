package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

const restoreHelp = `Restore the objects of a versioned bucket to their state at an earlier time.
Each key that differs gets its earlier version back as a new version, or a
delete marker if it did not exist then. No data is copied and no version is
deleted, so you can undo a restore. The command prints how.

The command shows what it would do and asks first; scripts need --yes. While a
restore runs, clients get 503 for all objects in the bucket, even with --prefix.
The restore continues if you press Ctrl-C. The exit status is 3 if it stalls or
if somebody else aborts it.

Deleting a version permanently erases history. A time before such a deletion
needs --inexact, which skips the keys that it finds affected.`

func newBucketRestore(e *env) *cobra.Command {
	var req admin.RestoreRequest
	var to string
	var dryRun, yes, abort, status bool
	cmd := &cobra.Command{
		Use:   "restore NAME",
		Short: "Restore a versioned bucket to an earlier time",
		Long:  restoreHelp,
		Example: `  partctl bucket restore photos --to 2h --dry-run
  partctl bucket restore photos --to 2026-01-31T12:00:00Z --prefix albums/ --yes
  partctl bucket restore photos --status
  partctl bucket restore photos --abort --yes`,
		Args: exactly("NAME"),
	}
	flags := cmd.Flags()
	flags.StringVar(&to, "to", "", "`time` with its zone (2026-01-31T12:00:00Z), or how long ago (90m, 2d)")
	flags.StringVar(&req.Prefix, "prefix", "", "restore only the keys that start with this `prefix`")
	flags.BoolVar(&req.Inexact, "inexact", false, "allow a time before the earliest exact one")
	flags.BoolVar(&dryRun, "dry-run", false, "list every key that would change, and change nothing")
	flags.BoolVar(&yes, "yes", false, yesApproves)
	flags.BoolVar(&abort, "abort", false, "stop the running restore and reopen the bucket; restored keys stay restored")
	flags.BoolVar(&status, "status", false, "show the running or most recent restore")
	refuseRepeats(cmd, "to", "prefix")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		req.Bucket = args[0]
		if err := errors.Join(refuseEmpty(cmd, "to", "prefix"), refuseInvalidText(req.Prefix)); err != nil {
			return err
		}
		switch restoring := to != "" || req.Prefix != "" || req.Inexact || dryRun; {
		case abort && (status || restoring), status && (restoring || yes):
			return fmt.Errorf("%w: --abort and --status cannot be combined with each other or with the flags of a restore", errUsage)
		case status:
			r, err := c.BucketRestore(ctx, req.Bucket)
			if err != nil {
				return err
			}
			return e.printRestore(r)
		case abort:
			return e.abortRestore(ctx, c, req.Bucket, yes)
		case to == "":
			return fmt.Errorf("%w: give --to, --status or --abort", errUsage)
		}
		if req.To, err = parsePastTime("to", to, time.Now()); err != nil {
			return err
		}
		if dryRun || !yes {
			if approved, err := e.previewRestore(ctx, c, req, dryRun); !approved {
				return err
			}
		}
		return e.restore(ctx, c, req)
	})
	return cmd
}

// parsePastTime refuses a time without a zone, because a wrong guess would be off by hours.
func parsePastTime(flag, text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if t, err := units.ParseTime(text); err == nil {
		return t, nil
	}
	if d, err := units.ParseDuration(strings.TrimSuffix(text, "ago")); err == nil && d > 0 {
		return now.Add(-d).UTC().Truncate(time.Millisecond), nil
	}
	return time.Time{}, fmt.Errorf("%w: invalid --%s %.64q; use a time with its zone, such as 2026-01-31T12:00:00Z or 2026-01-31T13:00:00+01:00, "+
		"or how long ago, such as 90m or 2d", errUsage, flag, text)
}

// exactTime keeps the fraction of a second, which matters for --to.
func exactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// restoreCommand returns the command line that carries out req.
func restoreCommand(req admin.RestoreRequest) string {
	words := []string{"partctl", "bucket", "restore", req.Bucket, "--to", exactTime(req.To)}
	if req.Prefix != "" {
		words = append(words, "--prefix", req.Prefix)
	}
	if req.Inexact {
		words = append(words, "--inexact")
	}
	return terminal.Command(append(words, "--yes"))
}

// restorePreview is the result of a dry run.
type restorePreview struct {
	admin.RestoreRequest
	admin.RestorePlan
	Done bool `json:"done"` // always false, as for other commands without --yes
}

// planRestore reads all pages of a dry run. It counts every key, and lists those that keep accepts.
func (e *env) planRestore(ctx context.Context, c *admin.Client, req admin.RestoreRequest, keep func(admin.RestoreKey) bool) (admin.RestorePlan, error) {
	progress := e.newProgress("Comparing")
	defer progress.end()
	all := admin.RestorePlan{Keys: []admin.RestoreKey{}}
	for after := ""; ; {
		page, err := c.PlanRestore(ctx, req, after)
		if err != nil {
			return all, err
		}
		all.EarliestExact = page.EarliestExact
		all.Checked, all.Restored = all.Checked+page.Checked, all.Restored+page.Restored
		all.Deleted, all.Skipped = all.Deleted+page.Deleted, all.Skipped+page.Skipped
		for _, k := range page.Keys {
			if keep(k) {
				all.Keys = append(all.Keys, k)
			}
		}
		if after = page.Next; after == "" {
			return all, nil
		}
		progress.say("%d keys", all.Checked)
	}
}

func isSkipped(k admin.RestoreKey) bool { return k.Action == admin.ActionSkip }

// previewRestore shows what a restore would do. Unless it is a dry run, it then asks on a terminal.
func (e *env) previewRestore(ctx context.Context, c *admin.Client, req admin.RestoreRequest, dryRun bool) (approved bool, _ error) {
	plan, err := e.planRestore(ctx, c, req, func(k admin.RestoreKey) bool { return dryRun || isSkipped(k) })
	if err != nil {
		return false, err
	}
	const outage = "Clients get 503 for this bucket while a restore runs."
	asks := !dryRun && e.attended()
	err = e.print(restorePreview{RestoreRequest: req, RestorePlan: plan}, func(w io.Writer) {
		printRestoreKeys(w, plan.Keys)
		fmt.Fprintf(w, "Restore of %s to %s: %s.\n", terminal.Word(req.Bucket), exactTime(req.To), restoreCounts(plan.RestoreCounts, "to restore", "to delete", "to skip"))
		fmt.Fprintf(w, "The earliest exact time is %s.\n", exactTime(plan.EarliestExact))
		if req.To.Before(plan.EarliestExact) {
			fmt.Fprintln(w, inexactWarning)
		}
		if !asks {
			fmt.Fprintf(w, "Nothing was done. %s To proceed, run:\n  %s\n", outage, restoreCommand(req))
		}
	})
	if err != nil || !asks {
		return false, err
	}
	return e.approved(ctx, false, outage)
}

const inexactWarning = "This restore is inexact. Skipped keys stay as they are. Other gaps cannot be detected: " +
	"a key may get an older version or a delete marker, or stay missing."

func restoreCounts(n admin.RestoreCounts, restored, deleted, skipped string) string {
	text := fmt.Sprintf("%d checked, %d %s, %d %s", n.Checked, n.Restored, restored, n.Deleted, deleted)
	if n.Skipped > 0 {
		text += fmt.Sprintf(", %d %s", n.Skipped, skipped)
	}
	return text
}

// printRestoreKeys uses no table, which would hold a second copy of millions of keys.
func printRestoreKeys(w io.Writer, keys []admin.RestoreKey) {
	for _, k := range keys {
		fmt.Fprintf(w, "%-8s %-32s  %s\n", k.Action, or(k.VersionID), terminal.Word(k.Key))
	}
}

// restorePoll is how often the progress of a restore is read.
const restorePoll = 200 * time.Millisecond

func (e *env) restore(ctx context.Context, c *admin.Client, req admin.RestoreRequest) error {
	statusCommand := terminal.Command([]string{"partctl", "bucket", "restore", req.Bucket, "--status"})
	r, err := c.BeginRestore(ctx, req)
	if errors.Is(err, admin.ErrUnavailable) || errors.Is(err, context.Canceled) {
		return fmt.Errorf("%w; the restore may have started, so check with: %s", err, statusCommand)
	}
	if err != nil {
		return err
	}
	if r, err = e.followRestore(ctx, c, r); err != nil {
		return fmt.Errorf("%w; the restore does not depend on this command, so check it with: %s", err, statusCommand)
	}
	if r.Skipped > 0 && r.State == admin.RestoreDone && e.output != formJSON {
		if plan, err := e.planRestore(ctx, c, req, isSkipped); err != nil {
			fmt.Fprintln(e.err, "Cannot list the skipped keys; repeat the command with --dry-run:", err)
		} else {
			printRestoreKeys(e.out, plan.Keys)
		}
	}
	if err := e.printRestore(r); err != nil || r.State != admin.RestoreAborted {
		return err
	}
	return errDegraded
}

// restoreOutage is how long partctl waits for a cluster that does not respond during a restore.
const restoreOutage = 2 * time.Minute

// followRestore waits until a restore ends or stalls. It outlasts leader changes and restarts.
func (e *env) followRestore(ctx context.Context, c *admin.Client, r admin.BucketRestore) (admin.BucketRestore, error) {
	progress := e.newProgress("Restoring")
	defer progress.end()
	heard := time.Now()
	for range polls(ctx, restorePoll) {
		look, cancel := context.WithTimeout(ctx, lookTimeout)
		now, err := c.BucketRestore(look, r.Bucket)
		cancel()
		switch {
		case (errors.Is(err, admin.ErrUnavailable) || errors.Is(err, admin.ErrNotReady)) && time.Since(heard) < restoreOutage:
			continue
		case err != nil:
			return r, err
		case now.ID != r.ID:
			return r, errors.New("the restore has ended, and somebody has started another one")
		case now.State != admin.RestoreRunning:
			return now, nil
		}
		heard = time.Now()
		progress.say("%s", restoreCounts(now.RestoreCounts, "restored", "deleted", "skipped"))
	}
	return r, ctx.Err()
}

func (e *env) abortRestore(ctx context.Context, c *admin.Client, bucket string, yes bool) error {
	if !yes {
		r, err := c.BucketRestore(ctx, bucket)
		if err != nil {
			return err
		}
		if r.Ended() {
			return fmt.Errorf("%w: no restore of %q is running", admin.ErrNotFound, bucket)
		}
		what := fmt.Sprintf("abort the restore (%s), and reopen the bucket partly restored.", restoreCounts(r.RestoreCounts, "restored", "deleted", "skipped"))
		if approved, err := e.approved(ctx, false, "This will "+what); err != nil {
			return err
		} else if !approved {
			return e.printNotDone(bucket, "Would "+what+" Nothing was done. To proceed, add --yes.")
		}
	}
	r, err := c.AbortRestore(ctx, bucket)
	if err != nil {
		return err
	}
	return e.printRestore(r)
}

// printRestore returns errDegraded for a stalled restore.
func (e *env) printRestore(r admin.BucketRestore) error {
	err := e.print(r, func(w io.Writer) {
		what := terminal.Word(r.Bucket)
		if r.Prefix != "" {
			what += " (prefix " + terminal.Word(r.Prefix) + ")"
		}
		fmt.Fprintf(w, "Restore of %s to %s, started at %s: %s.\n", what, exactTime(r.To), exactTime(r.Started), r.State)
		fmt.Fprintf(w, "Keys: %s.\n", restoreCounts(r.RestoreCounts, "restored", "deleted", "skipped"))
		switch r.State {
		case admin.RestoreStalled:
			fmt.Fprintf(w, "Cause: %s.\nClients get 503 until the cause is fixed, or until you run:\n  %s\n", r.Problem,
				terminal.Command([]string{"partctl", "bucket", "restore", r.Bucket, "--abort", "--yes"}))
		case admin.RestoreAborted:
			fmt.Fprintf(w, "The bucket is open and may be partly restored. To complete the restore, run:\n  %s\n", restoreCommand(r.RestoreRequest))
		}
		if r.Inexact {
			fmt.Fprintln(w, inexactWarning)
		}
		if r.Ended() && r.Restored+r.Deleted > 0 {
			fmt.Fprintf(w, "To undo the restore, and any writes since, run:\n  %s\n", restoreCommand(admin.RestoreRequest{Bucket: r.Bucket, Prefix: r.Prefix, To: r.UndoTo}))
		}
	})
	if err == nil && r.State == admin.RestoreStalled {
		return errDegraded
	}
	return err
}
