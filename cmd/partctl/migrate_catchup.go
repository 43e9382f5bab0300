package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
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

The exit status is 3 if differences are left.`,
		Example: `  partctl migrate catch-up --bucket photos
  partctl migrate catch-up --bucket photos --delete`,
	}
	var o admin.CatchUpOptions
	cmd.Flags().BoolVar(&o.Delete, "delete", false, "permanently remove the versions that the source has deleted or replaced by older ones")
	cmd.Flags().BoolVar(&o.Undelete, "undelete", false, "also copy the versions that clients may have deleted here under an earlier release")
	yes := cmd.Flags().Bool("yes", false, yesSkipsQuestion)
	addDifferencesFlag(cmd, &o.Limit)
	all, from := addStoreFlags(cmd, "delete", "undelete")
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
	{"unknown", "only at the source, but clients may have deleted them here before the upgrade. To copy them", " --undelete"},
	{"conflict", "written at the source after a client changed them here. Upload the right data here, or delete the key on one side", "-"},
	{"unlisted", "at the source, but not in its listing, which may be incomplete. Repeat the command", "-"},
	{"settings", "versioning or object lock was enabled at the source after the start. Migrate it again into a new bucket", "-"},
}

func printDifferences(w io.Writer, c admin.MigrationComparison) {
	for _, d := range c.Differences {
		if d.Key != "" {
			fmt.Fprintf(w, "  %s: %s (version %s)\n", d.Kind, terminal.Word(d.Key), terminal.Word(d.VersionID))
		}
	}
	if more := c.Left - int64(len(c.Differences)); more > 0 {
		fmt.Fprintf(w, "  and %d more; list them with --differences\n", more)
	}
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
