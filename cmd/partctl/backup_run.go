package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// expectTimeout limits the attempts to tell the cluster of a schedule or a failure. It outlasts an election.
const expectTimeout = 30 * time.Second

// thenExitTime is how long the command of --then gets to exit after SIGTERM.
const thenExitTime = 30 * time.Second

const thenHelp = "shell `command` to run after each backup that was written; if it fails, the run has failed"

// backupRun adds to "backup create" what a job needs that nobody watches.
type backupRun struct {
	*env
	every  *time.Duration
	then   string
	create func(*cobra.Command, []string) error
	result *nodebackup.Created // set by create
}

// unattended wraps cmd, which makes a backup with the options o and stores its description in result.
func (e *env) unattended(cmd *cobra.Command, o *nodebackup.CreateOptions, result *nodebackup.Created) *cobra.Command {
	r := &backupRun{env: e, every: &o.Every, create: cmd.RunE, result: result}
	cmd.Flags().DurationVar(r.every, "every", 0, "interval at which your scheduler runs this; health then reports a failed or overdue backup")
	cmd.Flags().StringVar(&o.Mount, "mount", "", "fail unless DIR is on a drive or share that is mounted at this `path`")
	cmd.Flags().StringVar(&r.then, "then", "", thenHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkLocalBackup(args[0]); err != nil {
			return err
		}
		if cmd.Flags().Changed("mount") && !filepath.IsAbs(o.Mount) {
			return fmt.Errorf("%w: --mount must be an absolute path", errUsage)
		}
		if err := checkKeep(cmd, o.Keep); err != nil {
			return err
		}
		if o.StallTimeout < time.Second {
			return fmt.Errorf("%w: --stall-timeout must be at least 1s", errUsage)
		}
		if !cmd.Flags().Changed("every") {
			return r.run(cmd, args[0])
		}
		return e.runs(func(_ context.Context, c *admin.Client, _ []string) error { return r.runScheduled(cmd, c, args[0]) })(cmd, args)
	}
	return cmd
}

func checkLocalBackup(path string) error {
	if err := nodebackup.CheckLocal(path); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return nil
}

func checkKeep(cmd *cobra.Command, keep int) error {
	if cmd.Flags().Changed("keep") && (keep < 1 || keep > nodebackup.MaxKeep) {
		return fmt.Errorf("%w: --keep must be between 1 and %d", errUsage, nodebackup.MaxKeep)
	}
	return nil
}

// runScheduled records the schedule before it touches dir, which may hang. A cluster that cannot record it is still backed up.
func (r *backupRun) runScheduled(cmd *cobra.Command, c *admin.Client, dir string) error {
	expected, err := expectedBackups(dir, *r.every)
	if err != nil {
		return err
	}
	r.warnOfOtherSchedule(cmd.Context(), c, expected)
	unrecorded := expectBackups(cmd.Context(), c, expected)
	err = r.run(cmd, dir)
	if expected.Failure = r.failure(err); expected.Failure != "" || unrecorded != nil {
		unrecorded = expectBackups(context.WithoutCancel(cmd.Context()), c, expected)
	}
	if unrecorded != nil && (err == nil || r.output != formJSON) { // an error in JSON is alone on standard error
		fmt.Fprintf(r.err, "Warning: the cluster has not recorded this scheduled run: %s.\n", terminal.Line(unrecorded.Error()))
	}
	return err
}

func (r *backupRun) warnOfOtherSchedule(ctx context.Context, c *admin.Client, next admin.ExpectedBackups) {
	ctx, cancel := context.WithTimeout(ctx, expectTimeout)
	defer cancel()
	s, err := c.Status(ctx)
	if err != nil || r.output == formJSON || s.BackupSchedule == nil || s.BackupSchedule.Directory == next.Directory {
		return
	}
	fmt.Fprintf(r.err, "Warning: a cluster has one schedule, so health no longer watches the backup %s.\n", s.BackupSchedule.Describe())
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
	if r.then == "" || err != nil && !errors.Is(err, errDegraded) {
		return err
	}
	if failed := r.runThen(cmd.Context()); failed != nil {
		return fmt.Errorf("backup %d was written, but the command of --then failed: %w", r.result.Number, failed)
	}
	return err
}

// runThen stops the command of a scheduled run after one interval, because a scheduler starts no backup while it runs.
func (r *backupRun) runThen(ctx context.Context) error {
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
	if err := then.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return cmp.Or(context.Cause(ctx), err)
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

// expectBackups waits for an election or a restarting node.
func expectBackups(ctx context.Context, c *admin.Client, b admin.ExpectedBackups) (err error) {
	ctx, cancel := context.WithTimeout(ctx, expectTimeout)
	defer cancel()
	for range polls(ctx, waitPoll) {
		_, err = admin.ExpectBackups.Call(ctx, c, b)
		if !errors.Is(err, admin.ErrUnavailable) && !errors.Is(err, admin.ErrNotReady) {
			break
		}
	}
	return err
}
