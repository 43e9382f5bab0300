package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// finishedMigration is the result of "migrate finish".
type finishedMigration struct {
	admin.Migration
	Source        *admin.SourceCheck `json:"source,omitempty"` // nil with --skip-check
	SourceChanged bool               `json:"source_changed"`
}

func newMigrateFinish(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "finish --bucket NAME",
		Short: "Check the source once more and end a migration",
		Long: `End a migration that has copied everything. Lifecycle rules, replication and
bucket restores then work in the bucket, and the source is no longer needed.

The command first lists the source again. If the source has changed since it
was indexed, the migration still ends, the later writes are listed, and the exit
status is 3. Copy those objects yourself. You can repeat the command to repeat
the check.`,
		Example: `  partctl migrate finish --bucket photos
  partctl migrate finish --bucket photos --drop-failed`,
	}
	drop := cmd.Flags().Bool("drop-failed", false, "remove the versions that could not be copied from the bucket; the source keeps them")
	skip := cmd.Flags().Bool("skip-check", false, "do not list the source again")
	return e.onBucket(cmd, true, func(ctx context.Context, c *admin.Client, bucket string) error {
		m, err := c.Migration(ctx, bucket, 0)
		if err != nil {
			return err
		}
		if err := refuseToFinish(m, *drop); err != nil {
			return err
		}
		var result finishedMigration
		if !*skip {
			if result.Source, err = e.recheckSource(ctx, c, bucket); err != nil {
				return fmt.Errorf("%w; to finish without the source, add --skip-check", err)
			}
			result.SourceChanged = len(result.Source.Late) > 0 || result.Source.Listed != m.Total || result.Source.DeleteMarkers != m.DeleteMarkers
		}
		for m.Failed > 0 && err == nil {
			m, err = c.DropFailed(ctx, bucket)
		}
		if err == nil && !m.Ended() {
			m, err = c.FinishMigration(ctx, bucket)
		}
		if result.Migration = m; err != nil {
			return err
		}
		return degradedIf(result.SourceChanged, e.print(result, func(w io.Writer) { printFinished(w, result) }))
	})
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

func (e *env) recheckSource(ctx context.Context, c *admin.Client, bucket string) (*admin.SourceCheck, error) {
	progress := e.newProgress("Listing the source")
	defer progress.end()
	all := &admin.SourceCheck{Late: []admin.SourceVersion{}}
	for after := ""; ; {
		page, err := c.RecheckSource(ctx, bucket, after)
		if err != nil {
			return nil, err
		}
		all.Listed = admin.Volume{Versions: all.Listed.Versions + page.Listed.Versions, Bytes: all.Listed.Bytes + page.Listed.Bytes}
		all.DeleteMarkers, all.Late = all.DeleteMarkers+page.DeleteMarkers, append(all.Late, page.Late...)
		if after = page.Next; after == "" {
			return all, nil
		}
		progress.say("%d versions", all.Listed.Versions)
	}
}

func printFinished(w io.Writer, f finishedMigration) {
	describeMigration(w, f.Migration)
	switch {
	case f.Source == nil:
		fmt.Fprintln(w, "The source was not checked for later writes.")
	case !f.SourceChanged:
		fmt.Fprintln(w, "The source has not changed since it was indexed.")
	default:
		fmt.Fprintf(w, "The source has changed since it was indexed. It now has %s and %d delete markers.\n", volume(f.Source.Listed), f.Source.DeleteMarkers)
		for _, v := range f.Source.Late {
			fmt.Fprintf(w, "  not migrated: %s (version %s)\n", terminal.Word(v.Key), terminal.Word(v.VersionID))
		}
	}
}

func newMigrateCancel(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cancel --bucket NAME",
		Short: "Abort a migration without copying the rest",
		Long: `End a migration without the source. If the index is not complete, the bucket is
left empty. Otherwise it keeps what was copied and what clients wrote, and all
other versions disappear from it. The source is not changed.

Without --yes, the command only shows what it would do.`,
		Example: "  partctl migrate cancel --bucket photos --yes",
	}
	yes := cmd.Flags().Bool("yes", false, "confirm the cancellation")
	return e.onBucket(cmd, true, func(ctx context.Context, c *admin.Client, bucket string) error {
		m, err := c.Migration(ctx, bucket, 0)
		switch {
		case err != nil:
			return err
		case m.Ended():
			return fmt.Errorf("%w: the migration of %q is finished", admin.ErrRefused, bucket)
		case !*yes:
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
