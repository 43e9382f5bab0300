package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// thenExitTime is how long the command of --then gets to exit after SIGTERM.
const thenExitTime = 30 * time.Second

const thenHelp = "shell `command` that copies DIR off site after each backup; if it fails, the run has failed"

// backupRun adds to "backup create" what a job needs that nobody watches.
type backupRun struct {
	*env
	every  *time.Duration
	then   string
	create func(*cobra.Command, []string) error
	result *nodebackup.Created // set by create

	written, copied bool // the steps that have succeeded
}

// unattended wraps cmd, which makes a backup with the options o and stores its description in result.
func (e *env) unattended(cmd *cobra.Command, o *nodebackup.CreateOptions, result *nodebackup.Created) *cobra.Command {
	r := &backupRun{env: e, every: &o.Every, create: cmd.RunE, result: result}
	cmd.Flags().DurationVar(r.every, "every", 0, "interval at which your scheduler runs this; health then reports a failed or overdue backup")
	cmd.Flags().StringVar(&o.Mount, "mount", "", "fail unless DIR is on a drive or share that is mounted at this `path`")
	cmd.Flags().StringVar(&r.then, "then", "", thenHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("mount") && !filepath.IsAbs(o.Mount) {
			return fmt.Errorf("%w: --mount must be an absolute path", errUsage)
		}
		r.then = strings.TrimSpace(r.then) // a blank command copies nothing
		if err := checkKeep(cmd, o.Keep); err != nil {
			return err
		}
		if o.StallTimeout < time.Second {
			return fmt.Errorf("%w: --stall-timeout must be at least 1s", errUsage)
		}
		run := r.runOnce
		if cmd.Flags().Changed("every") {
			run = r.runScheduled
		}
		return e.runs(func(_ context.Context, c *admin.Client, _ []string) error { return run(cmd, c, args[0]) })(cmd, args)
	}
	return cmd
}

func checkKeep(cmd *cobra.Command, keep int) error {
	if cmd.Flags().Changed("keep") && (keep < 1 || keep > nodebackup.MaxKeep) {
		return fmt.Errorf("%w: --keep must be between 1 and %d", errUsage, nodebackup.MaxKeep)
	}
	return nil
}

// runOnce is a run outside any schedule. It still counts if its directory is the scheduled one.
func (r *backupRun) runOnce(cmd *cobra.Command, c *admin.Client, dir string) error {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err = r.run(cmd, dir); r.written {
		r.warnUnrecorded(err, reportRun(cmd.Context(), c, r.ended(admin.BackupRun{OffSite: r.then != ""}, abs)))
	}
	return err
}

// runScheduled records the schedule before it touches dir, which may hang. A cluster that cannot record it is still backed up.
func (r *backupRun) runScheduled(cmd *cobra.Command, c *admin.Client, dir string) error {
	ctx := cmd.Context()
	expected, err := expectedBackups(dir, *r.every)
	if err != nil {
		return err
	}
	r.warnOfSchedule(ctx, c, expected)
	run := admin.BackupRun{Stage: admin.BackupRunning, Began: time.Now(), OffSite: r.then != ""}
	unrecorded := tell(ctx, c, admin.ExpectBackups, expected)
	if unrecorded == nil {
		unrecorded = reportRun(ctx, c, run)
	}
	stopReporting := keepReporting(ctx, c, run, *r.every)
	err = r.run(cmd, dir)
	stopReporting()

	ctx = context.WithoutCancel(ctx)
	if expected.Failure = r.failure(err); expected.Failure != "" || unrecorded != nil {
		unrecorded = tell(ctx, c, admin.ExpectBackups, expected)
	}
	if unrecorded == nil {
		unrecorded = reportRun(ctx, c, r.ended(run, expected.Directory))
	}
	r.warnUnrecorded(err, unrecorded)
	return err
}

func (r *backupRun) warnUnrecorded(result, unrecorded error) {
	if unrecorded != nil && (result == nil || r.output != formJSON) { // an error in JSON is alone on standard error
		fmt.Fprintf(r.err, "Warning: the cluster has not recorded this run: %s.\n", terminal.Line(unrecorded.Error()))
	}
}

// warnOfSchedule says where this run differs from what the cluster expects.
func (r *backupRun) warnOfSchedule(ctx context.Context, c *admin.Client, next admin.ExpectedBackups) {
	ctx, cancel := context.WithTimeout(ctx, expectTimeout)
	defer cancel()
	s, err := c.Status(ctx)
	if err != nil || r.output == formJSON || s.BackupSchedule == nil {
		return
	}
	if s.BackupSchedule.Directory != next.Directory {
		fmt.Fprintf(r.err, "Warning: a cluster has one schedule, so health no longer watches the backup %s.\n", s.BackupSchedule.Describe())
	}
	if s.BackupSchedule.OffSite && r.then == "" {
		fmt.Fprintln(r.err, "Warning: the schedule expects an off-site copy, so health reports this run without --then as failed.")
	}
}

// failure describes a run that has ended with err, or returns "" if its backup has everything.
func (r *backupRun) failure(err error) string {
	const maxRunes = 1024
	switch {
	case err != nil && !errors.Is(err, errDegraded):
		return fmt.Sprintf("%.*s", maxRunes, strings.ReplaceAll(err.Error(), "\n", "; "))
	case !r.result.Complete():
		return fmt.Sprintf("backup %d is incomplete", r.result.Number)
	case r.result.Cached:
		return fmt.Sprintf("backup %d may exist only in the write cache of its mount; back up to a drive or share", r.result.Number)
	}
	return ""
}

func (r *backupRun) run(cmd *cobra.Command, dir string) error {
	err := r.create(cmd, []string{dir})
	if r.written = err == nil || errors.Is(err, errDegraded); r.then == "" || !r.written {
		return err
	}
	if failed := r.runThen(cmd.Context(), dir); failed != nil {
		return fmt.Errorf("backup %d was written, but the command of --then failed: %w", r.result.Number, failed)
	}
	r.copied = true
	return err
}

// runThen stops the command of a scheduled run after one interval, because a scheduler starts no backup while it runs.
// No other run may change dir meanwhile.
func (r *backupRun) runThen(ctx context.Context, dir string) error {
	lock, err := nodebackup.LockForReading(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if *r.every > 0 {
		limited, cancel := context.WithTimeoutCause(ctx, *r.every, fmt.Errorf("it was stopped after %s", *r.every))
		defer cancel()
		ctx = limited
	}
	then := exec.CommandContext(ctx, "/bin/sh", "-c", r.then)
	then.Stdout, then.Stderr = r.err, r.err // standard output may be JSON
	if *r.every > 0 {
		cancelAsGroup(then)
		then.WaitDelay = thenExitTime
	}
	if err := runAttached(then); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return cmp.Or(context.Cause(ctx), err)
	}
	return checkStillNewest(dir, r.result.Number)
}

// checkStillNewest finds a run that the lock has not reached. It ignores errors, because the command may have moved dir.
func checkStillNewest(dir string, number int) error {
	if d, err := nodebackup.Open(dir); err == nil {
		if numbers, _ := d.Numbers(); slices.Max(append(numbers, 0)) > number {
			return errors.New("another backup run changed the directory meanwhile, so the copy may be inconsistent")
		}
	}
	return nil
}

// expectedBackups describes a schedule on this machine. It does not access dir.
func expectedBackups(dir string, every time.Duration) (admin.ExpectedBackups, error) {
	if every < time.Second || every > admin.MaxBackupInterval || every%time.Second != 0 {
		return admin.ExpectedBackups{}, fmt.Errorf("%w: --every must be between 1 second and 366 days, in whole seconds", errUsage)
	}
	machine, _ := os.Hostname() // it is only displayed
	dir, err := filepath.Abs(dir)
	return admin.ExpectedBackups{EverySeconds: int64(every / time.Second), Machine: machine, Directory: dir}, err
}
