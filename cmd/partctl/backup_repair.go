package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// maxMissingShown limits the table of objects that a repair could not bring back.
const maxMissingShown = 1000

func newBackupRepair(e *env) *cobra.Command {
	var o nodebackup.RepairOptions
	cmd := &cobra.Command{
		Use:   "repair DIR",
		Short: "Bring back the data that a running cluster lacks",
		Long: `Store the parts that the cluster cannot read, from any backup in DIR. Run it as
the last step of a restore, once all nodes have joined, or after losing more
drives than the scheme survives. Readable objects are not changed, and deleted
ones do not come back. If the command is interrupted, run it again to continue.

It finds data on lost or offline drives, and damage that a read or a scrub has
detected. To check all data for damage first, run "partctl scrub run".

The exit status is 3 if DIR lacks some of the data. Those objects are listed.`,
		Example: `  partctl backup repair /mnt/backup/cluster --dry-run
  partctl backup repair /mnt/backup/cluster`,
		Args: exactly("DIR"),
	}
	scheme := cmd.Flags().String("scheme", "", "erasure coding scheme `K+M` of a restored cluster (default: as for a new cluster)")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show the plan and the objects that DIR lacks, and change nothing")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if cmd.Flags().Changed("scheme") {
			if o.Scheme, err = layout.ParseStoredScheme(*scheme); err != nil {
				return fmt.Errorf("%w: --scheme: %w", errUsage, err)
			}
		}
		return e.backupRepair(ctx, c, args[0], o)
	})
	return cmd
}

// repairReport is the output of "backup repair".
type repairReport struct {
	nodebackup.Repaired
	Pending []pendingStep `json:"pending,omitempty"`
}

func (e *env) backupRepair(ctx context.Context, c *admin.Client, dir string, o nodebackup.RepairOptions) error {
	progress := e.newStages()
	o.Progress = progress.show
	if e.output != formJSON {
		o.Planned = func(r nodebackup.Repaired) {
			progress.end()
			writeRepairPlan(e.tableOut(), r)
			writeBackupWarnings(e.err, r.Warnings)
		}
	}
	repaired, err := nodebackup.Repair(ctx, c, dir, o)
	if progress.end(); err != nil && ctx.Err() != nil {
		return errors.New("the repair was interrupted; run the command again to continue")
	} else if err != nil {
		return err
	}
	report := repairReport{Repaired: repaired}
	if !o.DryRun {
		if report.Pending, err = pendingNow(ctx, c); err != nil {
			report.Warnings = append(report.Warnings, fmt.Sprintf(`cannot list what is paused or held; see "partctl health": %v`, err))
		}
	}
	return degradedIf(report.MissingParts > 0, e.print(report, func(w io.Writer) { writeRepaired(w, report) }))
}

func writeRepairPlan(w io.Writer, r nodebackup.Repaired) {
	p := r.Plan
	t := newTable(w)
	t.AppendRow(row("without data", fmt.Sprintf("%s, %s", words.Count(r.NeededParts, "part"), size(r.NeededBytes))))
	t.AppendRow(row("nodes", p.Nodes))
	t.AppendRow(row("drives", p.Drives))
	t.AppendRow(row("scheme", p.Scheme))
	if p.NeededBytes > 0 {
		t.AppendRow(row("space needed", size(p.NeededBytes)))
	}
	t.AppendRow(row("space free", size(p.FreeBytes)))
	t.Render()
	switch {
	case p.Problem != "":
	case p.Hold != "":
		fmt.Fprintf(w, "Warning: old chunks are on hold, and the repair stops if it needs their space: %s.\n", p.Hold)
	case p.NeededBytes > p.FreeBytes && p.WindowBytes > 0:
		fmt.Fprintln(w, "The repair gains space as it goes, by freeing the old chunks of the parts that it has stored.")
	case p.NeededBytes > p.FreeBytes:
		fmt.Fprintln(w, "Warning: the data may not fit. If the drives fill up, add drives and run this command again.")
	}
}

func writeRepaired(w io.Writer, r repairReport) {
	writeBackupWarnings(w, r.Warnings)
	if !r.DryRun {
		fmt.Fprintf(w, "Stored %s (%s).\n", words.Count(r.StoredParts, "part"), size(r.StoredBytes))
	}
	if r.UnneededParts > 0 {
		fmt.Fprintf(w, "That omits %s that an interrupted request had already stored, or that no longer needed data.\n",
			words.Count(r.UnneededParts, "part"))
	}
	if r.MissingParts > 0 {
		writeMissingObjects(w, r.Missing)
	}
	what := "repair"
	if r.Plan.Restore {
		what = "restore"
	}
	switch {
	case r.DryRun:
		fmt.Fprintln(w, "This was a dry run. Nothing was changed.")
	case r.Complete:
		fmt.Fprintf(w, "The %s is complete. No part is missing or known to be unreadable.\n", what)
		if !r.Plan.Restore {
			fmt.Fprintln(w, `To find damage that no read has detected yet, run "partctl scrub run", then repeat the repair.`)
		}
	default:
		fmt.Fprintf(w, "The %s is INCOMPLETE: %s cannot be read.\n", what, words.Count(r.MissingParts, "part"))
	}
	if len(r.Pending) > 0 {
		writePending(w, r.Pending)
	}
}

func writeMissingObjects(w io.Writer, missing []nodebackup.MissingObject) {
	fmt.Fprintln(w, "\nThese objects stay unreadable:")
	t := newTable(w, "BUCKET", "KEY", "VERSION", "REASON")
	for _, o := range missing[:min(len(missing), maxMissingShown)] {
		version := terminal.Word(string(o.VersionID))
		if o.UploadID != "" {
			version = "open upload " + terminal.Word(o.UploadID)
		}
		t.AppendRow(row(terminal.Word(o.Bucket), terminal.Word(o.Key), version, strings.ReplaceAll(string(o.Reason), "_", " ")))
	}
	t.Render()
	if more := len(missing) - maxMissingShown; more > 0 {
		fmt.Fprintf(w, "There are %d more; -o json lists all.\n", more)
	}
	fmt.Fprint(w, `
Bring back any offline drives, or run this command with another backup directory.
If neither helps, upload the objects again, and delete the listed versions and uploads.
`)
}

// pendingNow is pendingAfter for a running cluster. It lists nothing once the hold of a restore has been released.
func pendingNow(ctx context.Context, c *admin.Client) ([]pendingStep, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	status, err := c.Status(ctx)
	if err != nil || len(status.Upkeep.RestoreHolds) == 0 {
		return nil, err
	}
	var report metadata.BackupReport
	buckets, bucketErr := c.Buckets(ctx)
	for _, b := range buckets.Buckets {
		if b.ObjectLock {
			report.LockBuckets = append(report.LockBuckets, b.Name)
		}
	}
	feeds, feedErr := c.FeedStatus(ctx)
	report.Pending.Notifications = bucketsWithPausedFeed(feeds.Consumers, admin.FeedNotification)
	report.Pending.Replications = bucketsWithPausedFeed(feeds.Consumers, admin.FeedReplication)

	migrations, migrationErr := c.Migrations(ctx)
	report.Pending.PausedMigrations = map[string]string{}
	for _, m := range migrations {
		if m.State == admin.MigrationPaused {
			report.Pending.PausedMigrations[m.Bucket] = m.Target
		}
	}
	healing, healingErr := c.Repair(ctx)
	report.Pending.HealingPaused = healing.Paused
	return pendingAfter(report, false), errors.Join(bucketErr, feedErr, migrationErr, healingErr)
}

func bucketsWithPausedFeed(consumers []admin.FeedConsumer, kind string) (buckets []string) {
	for _, c := range consumers {
		if c.State == admin.FeedPaused && c.Kind == kind {
			buckets = append(buckets, c.Bucket)
		}
	}
	slices.Sort(buckets)
	return slices.Compact(buckets)
}
