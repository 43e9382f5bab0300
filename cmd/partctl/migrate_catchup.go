package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func newMigrateCatchUp(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "catch-up {--bucket NAME | --all}",
		Short: "Compare a bucket with its source and copy what it lacks",
		Long: `Compare the bucket with a new listing of its source, and index the versions that
are missing or newer. They are then copied in the background. What clients have
written or deleted here is never undone.

Versions that the source has deleted, or replaced by older ones, are only
listed, because this bucket may have their last copy. Check the list, then add
--delete to make the bucket follow the source.

If the migration has ended, the command lists the differences first, because
clients may have deleted those objects on purpose. It reopens the migration only
if you confirm on a terminal, or add --yes or --undelete. Run
"partctl migrate finish" again afterwards. --all skips migrations that have ended.

The exit status is 3 if differences are left.`,
		Example: `  partctl migrate catch-up --bucket photos
  partctl migrate catch-up --bucket photos --delete`,
	}
	var o admin.CatchUpOptions
	cmd.Flags().BoolVar(&o.Delete, "delete", false, "permanently remove the versions that the source has deleted or replaced by older ones")
	cmd.Flags().BoolVar(&o.Undelete, "undelete", false, "also copy the versions that clients may have deleted here after the migration ended, or under an earlier release")
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation; required in scripts to reopen a migration that has ended")
	addDifferencesFlag(cmd, &o.Limit)
	all, from := addDriveFlags(cmd, "delete", "undelete")
	return e.onBucket(cmd, true, func(ctx context.Context, c *admin.Client, bucket string) error {
		if err := checkDifferencesFlag(o.Limit); err != nil {
			return err
		}
		if *all {
			return e.catchUpStore(ctx, c, *from, o.Limit)
		}
		will := fmt.Sprintf("This permanently deletes the versions in %s that the source has deleted or replaced by older ones.\n"+
			"They may have no other copy. To list them, run the command without --delete.", terminal.Word(bucket))
		if err := e.askFirst(ctx, *yes || !o.Delete, will); err != nil {
			return err
		}
		if m, err := c.Migration(ctx, bucket, 0); err != nil {
			return err
		} else if m.Ended() && !o.Delete {
			if o.Reopen, err = e.askToReopen(ctx, c, bucket, o, *yes); !o.Reopen {
				return err
			}
		}
		result, err := c.CatchUpMigration(ctx, bucket, o)
		if err != nil {
			return err
		}
		return degradedIf(result.Left > 0, e.print(result, func(w io.Writer) {
			printMigrationFacts(w, result.Migration)
			fmt.Fprintf(w, "Differences resolved: %d. Differences left: %d.\n", result.Resolved, result.Left)
			if printDifferences(w, result); result.Left == 0 {
				adviseOnMigration(w, result.Migration)
			}
		}))
	})
}

// askToReopen shows how the bucket of an ended migration differs from its source, and reports whether
// to reopen the migration. If not, it has printed the command's result.
func (e *env) askToReopen(ctx context.Context, c *admin.Client, bucket string, o admin.CatchUpOptions, yes bool) (bool, error) {
	preview, err := c.CatchUpMigration(ctx, bucket, admin.CatchUpOptions{Limit: o.Limit})
	switch {
	case err != nil:
		return false, err
	case preview.Left == 0:
		return false, e.print(preview, func(w io.Writer) {
			fmt.Fprintln(w, "The migration has ended, and the comparison with the source found no difference. Nothing was done.")
		})
	}
	out := e.out
	if e.output == formJSON {
		out = terminal.NewWriter(e.err)
	}
	fmt.Fprintf(out, "The migration of %s has ended, but the bucket differs from its source:\n", terminal.Word(bucket))
	printDifferentVersions(out, preview)
	copies := preview.Kinds["missing"] + preview.Kinds["newer"]
	if o.Undelete {
		copies += preview.Kinds["unknown"]
	} else if n := preview.Kinds["unknown"]; n > 0 {
		fmt.Fprintf(out, "unknown (%d): clients may have deleted them here. They are copied only with --undelete.\n", n)
	}
	will := fmt.Sprintf("Reopening the migration copies %s, even if clients have deleted such a key here since.\n"+
		"Lifecycle rules, replication and bucket restores then wait until you finish the migration again.", words.Count(copies, "version"))
	if !e.willAsk(yes) {
		fmt.Fprintln(out, will)
	}
	if yes, err = e.approved(ctx, yes, will); yes || err != nil || o.Undelete {
		return err == nil, err
	}
	return false, degradedIf(true, e.print(preview, func(w io.Writer) {
		fmt.Fprintf(w, "Nothing was done. To proceed, run:\n  %s --yes\n", migrateCommand("catch-up", bucket))
	}))
}

func addDifferencesFlag(cmd *cobra.Command, limit *int) {
	cmd.Flags().IntVar(limit, "differences", admin.DefaultMigrationDifferences, fmt.Sprintf("maximum `number` of differences to list, up to %d", admin.MaxMigrationDifferences))
}

func checkDifferencesFlag(limit int) error {
	if limit < 0 || limit > admin.MaxMigrationDifferences {
		return fmt.Errorf("%w: --differences must be from 0 to %d", errUsage, admin.MaxMigrationDifferences)
	}
	return nil
}

// differenceKinds explains the kinds of differences. A flag of "-" means that catch-up cannot help.
var differenceKinds = []struct{ kind, advice, flag string }{
	{"missing", "only at the source. To copy them", ""},
	{"newer", "overwritten at the source. To copy them", ""},
	{"deleted", "deleted or lost at the source. To delete them here too, unless they are locked", " --delete"},
	{"older", "older at the source, which may have been rolled back. To replace the newer copies here", " --delete"},
	{"unknown", "only at the source, but clients may have deleted them here. To copy them", " --undelete"},
	{"conflict", "written at the source after a client changed them here. Upload the right data here, or delete the key on one side", "-"},
	{"unlisted", "at the source, but not in its listing, which may be incomplete. Repeat the command", "-"},
	{"settings", "versioning or object lock was enabled at the source after the start. Migrate it again into a new bucket", "-"},
}

func printDifferentVersions(w io.Writer, c admin.MigrationComparison) {
	for _, d := range c.Differences {
		if d.Key != "" {
			fmt.Fprintf(w, "  %s: %s (version %s)\n", d.Kind, terminal.Word(d.Key), terminal.Word(d.VersionID))
		}
	}
	if more := c.Left - int64(len(c.Differences)); more > 0 {
		fmt.Fprintf(w, "  %s; list them with --differences\n", words.More(more))
	}
}

func printDifferences(w io.Writer, c admin.MigrationComparison) {
	printDifferentVersions(w, c)
	for _, k := range differenceKinds {
		switch n := c.Kinds[k.kind]; {
		case n == 0:
		case k.flag == "-":
			fmt.Fprintf(w, "%s (%d): %s.\n", k.kind, n, k.advice)
		default:
			fmt.Fprintf(w, "%s (%d): %s, run:\n  %s%s\n", k.kind, n, k.advice, migrateCommand("catch-up", c.Migration.Bucket), k.flag)
		}
	}
}
