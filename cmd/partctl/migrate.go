package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newMigrate(e *env) *cobra.Command {
	return group("migrate", "Move buckets here from another S3 store",
		newMigrateStart(e), newMigrateStatus(e), newMigratePause(e), newMigrateCatchUp(e), newMigrateFinish(e), newMigrateCancel(e),
		newMigrateServeVolume(e), newMigrateExtract(e),
		newMigrateVolume(e), newMigrateResync(e), newMigrateResolve(e), newMigrateAcknowledge(e), newMigrateFree(e))
}

// onBucket gives cmd the flag --bucket, and runs f with its value.
func (e *env) onBucket(cmd *cobra.Command, required bool, f func(ctx context.Context, c *admin.Client, bucket string) error) *cobra.Command {
	bucket := cmd.Flags().String("bucket", "", "`name` of the bucket in this cluster")
	refuseRepeats(cmd, "bucket")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return wrongArguments(cmd, "no arguments (name the bucket with --bucket)", args)
		}
		return nil
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		if err := refuseEmpty(cmd, "bucket"); err != nil {
			return err
		}
		if all, _ := cmd.Flags().GetBool("all"); required && *bucket == "" && !all { // false without that flag
			return fmt.Errorf("%w: --bucket is required", errUsage)
		}
		return f(ctx, c, *bucket)
	})
	return cmd
}

// migrationWait is what the flags --wait and --for ask for.
type migrationWait struct {
	timeout time.Duration
	goal    string
}

const goalIndexed = "indexed"

func (w *migrationWait) addFlags(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&w.timeout, "wait", 0, "how long to wait for the state given by --for (default: do not wait)")
	cmd.Flags().StringVar(&w.goal, "for", admin.MigrationCopied, "`state` to wait for: indexed (clients can switch) or copied")
}

func (w *migrationWait) check(cmd *cobra.Command) error {
	switch {
	case w.goal != goalIndexed && w.goal != admin.MigrationCopied:
		return fmt.Errorf("%w: invalid --for %q; use indexed or copied", errUsage, w.goal)
	case w.timeout < 0, w.timeout == 0 && cmd.Flags().Changed("for"):
		return fmt.Errorf("%w: give --wait a positive duration, such as 1h", errUsage)
	}
	return nil
}

func (w *migrationWait) reached(m admin.Migration) bool {
	if w.goal == goalIndexed && !m.Ended() {
		return !m.Indexed.IsZero() && m.Differences == 0
	}
	return m.State == admin.MigrationCopied || m.State == admin.MigrationFinished
}

// over reports whether waiting longer is pointless.
func (w *migrationWait) over(m admin.Migration) bool {
	return m.Ended() || w.reached(m) || w.goal == goalIndexed && !m.Indexed.IsZero() ||
		slices.Contains([]string{admin.MigrationPaused, admin.MigrationStopped, admin.MigrationFailed, admin.MigrationDiffers}, m.State)
}

func newMigrateStart(e *env) *cobra.Command {
	var wait migrationWait
	cmd := &cobra.Command{
		Use:   "start --from TARGET {--bucket NAME | --all}",
		Short: "Start or resume the migration of one or all buckets",
		Long: `Start to copy the bucket of an S3 target into a new or empty bucket, with its
versions, ETags, modification times, metadata, tags and locks. Stop all writers
at the source first. Partstore never writes there. An existing bucket of another
user than usr-root is refused, unless --owner names that user.

--all needs a target that was added without --bucket. Each bucket then keeps its
name, policy, lifecycle rules, tags, encryption, website and CORS rules. The exit
status is 3 if a bucket cannot be migrated. You can repeat the command. For the
target minio-volume, --all only resumes migrations, so that deleted buckets do
not come back. It names the buckets that it leaves out, and then exits with 3.

Clients get 503 until the source is indexed. From then on they can read and
write, while the data is copied in the background. The migration continues if
you press Ctrl-C.

If the bucket already has a migration, the command resumes it and retries the
versions that failed.`,
		Example: `  partctl migrate start --from old --all --dry-run
  partctl migrate start --from old --all
  partctl migrate start --from old-photos --bucket photos --wait 1h --for indexed
  partctl migrate start --bucket photos`,
	}
	from := cmd.Flags().String("from", "", "`name` of the S3 target to copy from; not needed to resume")
	owner := cmd.Flags().String("owner", "", "`user` (name or ID) who owns the bucket, or is to own a new one (default: usr-root)")
	refuseRepeats(cmd, "from", "owner")
	dryRun := cmd.Flags().Bool("dry-run", false, "list what would and would not be copied, and change nothing")
	skip := cmd.Flags().Bool("skip-settings", false, "do not copy policy, lifecycle rules, tags, default encryption, website and CORS rules")
	wait.addFlags(cmd)
	all := addAllFlag(cmd)
	return e.onBucket(cmd, true, func(ctx context.Context, c *admin.Client, bucket string) (err error) {
		if err := errors.Join(refuseEmpty(cmd, "from", "owner"), wait.check(cmd)); err != nil {
			return err
		}
		start := admin.MigrationStart{Bucket: bucket, From: *from, SkipSettings: *skip}
		if start.Owner, err = findUser(ctx, c, *owner); err != nil {
			return err
		}
		switch {
		case *dryRun && wait.timeout > 0:
			return fmt.Errorf("%w: --dry-run and --wait cannot be combined", errUsage)
		case *all && *dryRun:
			return e.planDrive(ctx, c, start)
		case *all:
			return e.startStore(ctx, c, start, wait)
		case *dryRun:
			return e.planBucket(ctx, c, start)
		}
		m, err := c.StartMigrationFor(ctx, start)
		if err != nil {
			return err
		}
		if wait.timeout > 0 {
			return e.awaitMigration(ctx, c, bucket, admin.DefaultMigrationFailures, wait)
		}
		return e.printMigration(m)
	})
}

func newMigrateStatus(e *env) *cobra.Command {
	var wait migrationWait
	cmd := &cobra.Command{
		Use:   "status [--bucket NAME | --all]",
		Short: "Show the progress and the failures of migrations",
		Long: `Show all migrations, or one in detail. --all sums up all buckets of a store in
one line, and names those that need attention or have no migration.

The exit status is 3 if a migration has a problem, failed or dropped versions,
or differences from its source, or if it ended in a state other than finished.
With --wait, it is 3 if the state is not reached: the time is over, or the
migration cannot get there without you.`,
		Example: `  partctl migrate status
  partctl migrate status --bucket photos --wait 12h
  partctl migrate status --bucket photos --failures 1000 -o json`,
	}
	failures := cmd.Flags().Int("failures", admin.DefaultMigrationFailures, fmt.Sprintf("maximum `number` of failed and of unverified versions to list, up to %d", admin.MaxMigrationFailures))
	wait.addFlags(cmd)
	all, from := addDriveFlags(cmd, "failures")
	return e.onBucket(cmd, false, func(ctx context.Context, c *admin.Client, bucket string) error {
		switch err := wait.check(cmd); {
		case err != nil:
			return err
		case *all:
			return e.showStore(ctx, c, *from, wait)
		case bucket == "" && (wait.timeout > 0 || cmd.Flags().Changed("failures")):
			return fmt.Errorf("%w: --wait needs --bucket or --all, and --failures needs --bucket", errUsage)
		case bucket == "":
			return e.listMigrations(ctx, c)
		case wait.timeout > 0:
			return e.awaitMigration(ctx, c, bucket, *failures, wait)
		}
		m, err := c.Migration(ctx, bucket, *failures)
		if err != nil {
			return err
		}
		return degradedIf(m.NeedsAttention(), e.printMigration(m))
	})
}

// degradedIf adds errDegraded to the outcome of printing.
func degradedIf(degraded bool, printErr error) error {
	if degraded && printErr == nil {
		return errDegraded
	}
	return printErr
}

func (e *env) listMigrations(ctx context.Context, c *admin.Client) error {
	all, err := c.Migrations(ctx)
	if err != nil {
		return err
	}
	return degradedIf(slices.ContainsFunc(all, admin.Migration.NeedsAttention), e.print(all, func(w io.Writer) { printMigrations(w, all) }))
}

// migrationPoll is how often --wait reads the progress.
const migrationPoll = 250 * time.Millisecond

// awaitMigration outlasts leader changes and restarts.
func (e *env) awaitMigration(ctx context.Context, c *admin.Client, bucket string, failures int, wait migrationWait) error {
	progress := e.newProgress("Migrating")
	polling, stop := context.WithTimeout(ctx, wait.timeout)
	defer stop()
	for range polls(polling, migrationPoll) {
		look, cancel := context.WithTimeout(ctx, lookTimeout)
		m, err := c.Migration(look, bucket, 0)
		cancel()
		if errors.Is(err, admin.ErrUnavailable) || errors.Is(err, admin.ErrNotReady) {
			continue
		}
		if err != nil || wait.over(m) {
			break
		}
		progress.say("%-78s", m.State+", "+migrationProgress(m))
	}
	progress.end()
	m, err := c.Migration(ctx, bucket, failures)
	if err != nil {
		return err
	}
	return degradedIf(!wait.reached(m), e.printMigration(m))
}

func newMigratePause(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "pause {--bucket NAME | --all}",
		Short: "Pause a migration",
		Long: `Pause indexing and the background copy. Clients still read from the source what
is not copied yet. Objects that are partly copied start over when you resume
with "partctl migrate start".`,
		Example: "  partctl migrate pause --bucket photos",
	}
	all, from := addDriveFlags(cmd)
	return e.onBucket(cmd, true, func(ctx context.Context, c *admin.Client, bucket string) error {
		if *all {
			return e.pauseStore(ctx, c, *from)
		}
		m, err := c.PauseMigration(ctx, bucket)
		if err != nil {
			return err
		}
		return e.printMigration(m)
	})
}
