package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

func newGC(e *env) *cobra.Command {
	return group("gc", "Show, run and pause garbage collection", newGCStatus(e), newGCRun(e), newGCPause(e), newGCResume(e))
}

func newGCStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "Show how much space is waiting to be freed",
		Long: `Show the chunks of deleted objects, overwritten objects and aborted uploads that
are not freed yet. They wait for gc_grace to pass, for a download to end, or for
their drive to come back online. A nearly full drive has them freed early. FREED
is the total since the node started.

On file systems other than ext4 and XFS, such as Btrfs, ZFS and NFS, the space
of a freed chunk may come back only when the node compacts the drive. FREED then
also shows how much may still be on the drive. Space that snapshots of the file
system keep is not shown.`,
		Example: "  partctl gc status",
		Args:    exactly(),
		RunE:    shows(e, (*admin.Client).Garbage, printGarbage),
	})
}

func printGarbage(w io.Writer, s admin.GarbageStatus) {
	t := newTable(w)
	t.AppendRow(row("waiting", fmt.Sprintf("%s in %d parts", amount(s.Waiting), s.Parts)))
	t.AppendRow(row("past grace period", amount(s.Due)))
	t.AppendRow(row("grace period", seconds(s.GraceSeconds)))
	t.AppendRow(row("oldest", seconds(s.OldestSeconds)))
	if s.Freeing.Bytes > 0 {
		t.AppendRow(row("forecast", s.Freeing.String()))
	}
	t.Render()
	fmt.Fprintln(w)
	t = newTable(w, "NODE", "DRIVE", "WAITING", "FREED")
	for _, share := range s.Stores {
		freed := "?"
		if share.Freed != nil {
			freed = amount(*share.Freed)
		}
		if share.UncompactedBytes >= 1<<20 { // less may be the segments' own indexes
			freed += fmt.Sprintf(" (up to %s still on the drive until compacted)", size(share.UncompactedBytes))
		}
		t.AppendRow(row(share.Node.Name, share.Store, amount(share.Waiting), freed))
	}
	t.Render()
}

func amount(a admin.Amount) string { return fmt.Sprintf("%s in %d chunks", size(a.Bytes), a.Chunks) }

func seconds(s float64) string {
	return units.FormatDuration(time.Duration(s * float64(time.Second)).Round(time.Second))
}

func newGCRun(e *env) *cobra.Command {
	var dryRun bool
	var override string
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Run garbage collection now",
		Long: `Free the chunks whose grace period (gc_grace) has passed, without waiting for
the next automatic run.

--override skip-grace also frees everything else that has been deleted or
overwritten so far. Running downloads and copies of that data then fail, and a
registry backup can no longer bring it back. Later deletes wait as usual. The
override is refused while garbage collection is on hold: after a restore, during
a backup, or after "partctl gc pause".`,
		Example: `  partctl gc run --dry-run
  partctl gc run
  partctl gc run --override skip-grace`,
		Args: exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			skipGrace := override == "skip-grace"
			if override != "" && !skipGrace {
				return fmt.Errorf("%w: unknown override %q; the only one is skip-grace", errUsage, override)
			}
			if dryRun {
				return e.gcDryRun(ctx, c, skipGrace)
			}
			return e.gcRun(ctx, c, skipGrace)
		}),
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show how much would be freed, without freeing it")
	cmd.Flags().StringVar(&override, "override", "", "`name` of an override: skip-grace frees deleted data without waiting for gc_grace")
	return cmd
}

// gcDue is what a run would free.
type gcDue struct {
	Due admin.Amount `json:"due"`
}

func (e *env) gcDryRun(ctx context.Context, c *admin.Client, skipGrace bool) error {
	s, err := c.Garbage(ctx)
	if err != nil {
		return err
	}
	if skipGrace {
		if s.Freeing.Hold != "" {
			return fmt.Errorf("%w: the override does not end a hold: %s", admin.ErrRefused, s.Freeing.Hold)
		}
		s.Due = s.Waiting
	}
	return e.print(gcDue{s.Due}, func(w io.Writer) {
		fmt.Fprintf(w, "Would free up to %s. Nothing was done.\n", amount(s.Due))
	})
}

func sweepGarbage(ctx context.Context, c *admin.Client, skipGrace bool) (admin.GarbageSwept, error) {
	if skipGrace {
		return admin.SkipGrace.Call(ctx, c, admin.None{})
	}
	return c.SweepGarbage(ctx)
}

func (e *env) gcRun(ctx context.Context, c *admin.Client, skipGrace bool) error {
	s, err := sweepGarbage(ctx, c, skipGrace)
	if err != nil {
		return err
	}
	return e.print(s, func(w io.Writer) {
		fmt.Fprintf(w, "Freed %s from %d parts.\n", amount(s.Freed), s.Parts)
		if s.Waiting > 0 {
			fmt.Fprintf(w, "%d parts still have a chunk on a drive that is unreachable.\n", s.Waiting)
		}
		if s.InUse > 0 {
			fmt.Fprintf(w, "%d deleted objects are kept because they are still being downloaded or copied.\n", s.InUse)
		}
		if s.Refused > 0 {
			fmt.Fprintf(w, "%d queued entries were not freed because the registry still references them. See the leader's log.\n", s.Refused)
		}
		if s.Unfinished {
			fmt.Fprintln(w, "More garbage remains. The leader continues in the background.")
		}
	})
}
