package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// finishedMigration is the result of "migrate finish".
type finishedMigration struct {
	admin.Migration
	Source        *admin.SourceCheck          `json:"source,omitempty"` // nil without a comparison
	SourceChanged bool                        `json:"source_changed"`
	Different     []admin.MigrationDifference `json:"different_versions,omitempty"`
}

func newMigrateFinish(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "finish {--bucket NAME | --all}",
		Short: "Compare a bucket with its source and end the migration",
		Long: `Compare the bucket, version by version, with a new listing of its source. If
they do not differ, end the migration. Lifecycle rules, replication and bucket
restores then work in the bucket.

If they differ, the differences are listed and the migration stays open. Resolve
them with "partctl migrate catch-up". On the MinIO volume that the node runs on,
--drop-failed also works before the copy has ended; the migration stays open.
It also removes versions that have a retention or legal hold at the source.

A MinIO server can hide objects from its listing, so its own object count must
match too. The command waits up to 75 seconds for MinIO's scanner.

The exit status is 0 only if the state is finished. It is 3 if there are
differences, if versions were dropped, and with --skip-check. With --all, it is 0
only if every bucket that the source has now is finished.`,
		Example: `  partctl migrate finish --bucket photos
  partctl migrate finish --bucket photos --drop-failed`,
	}
	var o admin.EndOptions
	drop := cmd.Flags().Bool("drop-failed", false, "remove the versions that could not be copied from the bucket; the source keeps them")
	cmd.Flags().BoolVar(&o.SkipCheck, "skip-check", false, "end the migration without comparing, even if the source differs or is gone")
	cmd.Flags().BoolVar(&o.SkipCount, "skip-count", false, "finish even if MinIO's object count is unreadable or out of date")
	cmd.Flags().BoolVar(&o.KeepSettings, "keep-settings", false, "keep the bucket settings here, even if the source has changed its own since the start")
	yes := cmd.Flags().Bool("yes", false, yesSkipsQuestion)
	addDifferencesFlag(cmd, &o.Limit)
	all, from := addDriveFlags(cmd, "drop-failed", "skip-check")
	return e.onBucket(cmd, true, func(ctx context.Context, c *admin.Client, bucket string) error {
		if err := checkDifferencesFlag(o.Limit); err != nil {
			return err
		}
		if *all {
			return e.finishStore(ctx, c, *from, o)
		}
		m, err := c.Migration(ctx, bucket, admin.DefaultMigrationFailures)
		if err != nil {
			return err
		}
		if m.Ended() {
			return degradedIf(m.NeedsAttention(), e.print(finishedMigration{Migration: m}, func(w io.Writer) {
				describeMigration(w, m)
				fmt.Fprintf(w, "The migration had already ended, so nothing was compared now. To compare, run:\n  %s\n", verifyCommandFor(m))
			}))
		}
		if *drop && m.Target == admin.TakeoverTarget && m.Failed > 0 && m.Left.Versions > m.Failed {
			return e.dropFailedEarly(ctx, c, m, *yes)
		}
		if err = refuseToFinish(m, *drop); err == nil {
			err = e.askToFinish(ctx, m, o.SkipCheck, *yes)
		}
		for m.Failed > 0 && err == nil {
			m, err = c.DropFailed(ctx, bucket)
		}
		if err != nil {
			return err
		}
		result, err := c.EndMigration(ctx, bucket, o)
		if err != nil {
			return err
		}
		return degradedIf(result.Migration.State != admin.MigrationFinished,
			e.print(newFinishedMigration(result, !o.SkipCheck), func(w io.Writer) { printFinished(w, result, !o.SkipCheck) }))
	})
}

const dropsLocked = "\nA retention or legal hold from the source does not keep a version here."

// dropFailedEarly leaves the migration open. On a full MinIO volume, the copy cannot end before the volume is freed,
// and the failed versions prevent that.
func (e *env) dropFailedEarly(ctx context.Context, c *admin.Client, m admin.Migration, yes bool) error {
	will := fmt.Sprintf("This removes from %s %s that could not be copied.", terminal.Word(m.Bucket), words.Count(m.Failed, "version"))
	err := e.askFirst(ctx, yes, will+dropsLocked)
	for m.Failed > 0 && err == nil {
		m, err = c.DropFailed(ctx, m.Bucket)
	}
	if err != nil {
		return err
	}
	return degradedIf(true, e.print(finishedMigration{Migration: m}, func(w io.Writer) {
		printMigrationFacts(w, m)
		fmt.Fprintln(w, "The failed versions are dropped, and the migration stays open for the others.")
		fmt.Fprintln(w, "To free a full volume, and permanently delete MinIO's files of the dropped versions too, run:")
		fmt.Fprintln(w, "  partctl migrate free --as-copied --discard-uncopied")
	}))
}

// askToFinish asks on a terminal before a migration ends without versions that the source may have.
func (e *env) askToFinish(ctx context.Context, m admin.Migration, skipCheck, yes bool) error {
	will := fmt.Sprintf("This ends the migration of %s.", terminal.Word(m.Bucket))
	if m.Failed > 0 {
		will += fmt.Sprintf("\nIt removes from the bucket %s that could not be copied.", volume(m.Left)) + dropsLocked
	}
	if skipCheck {
		will += "\nIt does not compare the bucket with its source, so objects may be missing here."
	}
	return e.askFirst(ctx, yes || m.Failed == 0 && !skipCheck, will)
}

func newFinishedMigration(c admin.MigrationComparison, compared bool) finishedMigration {
	f := finishedMigration{Migration: c.Migration, SourceChanged: c.Left > 0, Different: c.Differences}
	if compared {
		f.Source = &admin.SourceCheck{Listed: c.Listed, DeleteMarkers: c.DeleteMarkers, Late: []admin.SourceVersion{}}
	}
	for _, d := range c.Differences {
		if slices.Contains([]string{"missing", "newer", "conflict"}, d.Kind) {
			f.Source.Late = append(f.Source.Late, d.SourceVersion)
		}
	}
	return f
}

func refuseToFinish(m admin.Migration, drop bool) error {
	status := migrateCommand("status", m.Bucket)
	switch {
	case m.Indexed.IsZero():
		return fmt.Errorf("%w: the index of %q is not complete; see: %s", admin.ErrRefused, m.Bucket, status)
	case m.Left.Versions > m.Failed:
		return fmt.Errorf("%w: %q has %s left to copy; wait with: %s --wait 12h", admin.ErrRefused, m.Bucket, volume(m.Left), status)
	case m.Failed > 0 && !drop:
		return fmt.Errorf("%w: %s of %q could not be copied. To go on without them, add --drop-failed. To see why, run: %s", admin.ErrRefused, volume(m.Left), m.Bucket, status)
	}
	return nil
}

const unlistedCaveat = "MinIO hides a/b while any version or delete marker of a exists. " +
	"With several drives, it does not count such objects either, so no comparison finds them."

func printFinished(w io.Writer, c admin.MigrationComparison, compared bool) {
	if c.Left > 0 {
		printMigrationFacts(w, c.Migration)
		fmt.Fprintln(w, "The bucket differs from its source, so the migration stays open.")
		printDifferences(w, c)
		return
	}
	if describeMigration(w, c.Migration); !compared {
		return
	}
	fmt.Fprintln(w, unlistedCaveat)
	if c.Migration.State == admin.MigrationFinished {
		fmt.Fprintf(w, "Before you switch off the source, run:\n  %s\n", verifyCommandFor(c.Migration))
		fmt.Fprintln(w, "The comparison with the source found no difference.")
	}
}

func newMigrateCancel(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cancel --bucket NAME",
		Short: "Abort a migration without copying the rest",
		Long: `End a migration without the source. If the index is not complete, the bucket is
left empty. Otherwise it keeps what was copied and what clients wrote, and all
other versions disappear from it. The source is not changed. The state is then
canceled, for which "partctl migrate status" exits with 3.

A version that a client has locked here is not removed. The migration stays open
until that version is copied or its lock is gone.` + asksOrPreviews,
		Example: "  partctl migrate cancel --bucket photos --yes",
	}
	yes := cmd.Flags().Bool("yes", false, yesApproves)
	return e.onBucket(cmd, true, func(ctx context.Context, c *admin.Client, bucket string) error {
		m, err := c.Migration(ctx, bucket, 0)
		switch {
		case err != nil:
			return err
		case m.Ended():
			return fmt.Errorf("%w: the migration of %q has ended", admin.ErrRefused, bucket)
		}
		will := fmt.Sprintf("This ends the migration of %s, and removes from the bucket %s that only the source has.", terminal.Word(bucket), volume(m.Left))
		if *yes, err = e.approved(ctx, *yes, will+dropsLocked); err != nil {
			return err
		}
		if !*yes {
			return e.printNotDone(bucket, fmt.Sprintf("Would end the migration and remove from the bucket %s that only the source has. "+
				"Nothing was done. To proceed, add --yes.", volume(m.Left)))
		}
		progress := e.newProgress("Canceling")
		for err == nil && !m.Ended() {
			progress.say("%d versions left ", m.Left.Versions)
			m, err = c.CancelMigration(ctx, bucket)
		}
		if progress.end(); err != nil {
			return err
		}
		return e.printMigration(m)
	})
}
