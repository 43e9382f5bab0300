package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// backupScheduler is "backup schedule".
type backupScheduler struct {
	*env
	every        time.Duration
	at, then     string
	keep         int
	off, noTimer bool
	given        func(flag string) bool
}

func newBackupSchedule(e *env) *cobra.Command {
	s := &backupScheduler{env: e}
	cmd := &cobra.Command{
		Use:   "schedule [DIR]",
		Short: "Turn scheduled backups on or off",
		Long: `Back up into DIR every night, with the package's systemd timer on this machine.
Run it as root on one node, while the backup drive is mounted. DIR must be an
absolute path. Without arguments, show the schedule.

What you leave out keeps its value. To remove the off-site copy, pass --then ''.
With another DIR, give --then again, because its command names the directory.

"partctl health" reports a backup that fails or is overdue. With another
scheduler, such as cron, run "partctl backup create DIR --every 24h" instead.`,
		Example: `  partctl backup schedule /mnt/backup/partstore
  partctl backup schedule /mnt/backup/partstore --every 6h --at 00:30 --keep 28
  partctl backup schedule --at 02:00
  partctl backup schedule --off`,
		Args: s.checkArguments,
		RunE: e.runs(s.run),
	}
	flags := cmd.Flags()
	s.given = flags.Changed
	flags.DurationVar(&s.every, "every", 24*time.Hour, "interval: daily, weekly (on Sunday), or a number of hours that divides 24")
	flags.StringVar(&s.at, "at", "04:00", "local `time` of one of the runs")
	flags.IntVar(&s.keep, "keep", 0, "keep this `number` of backups in DIR (default: as before)")
	flags.StringVar(&s.then, "then", "", thenHelp)
	flags.BoolVar(&s.off, "off", false, "stop this machine's timer, and stop expecting backups; no backup is deleted")
	flags.BoolVar(&s.noTimer, "no-timer", false, "change only what the cluster expects, because another scheduler runs the backups")
	return cmd
}

func (s *backupScheduler) changes(args []string) bool {
	return len(args) > 0 || slices.ContainsFunc([]string{"at", "keep", "then", "every"}, s.given) || s.noTimer && !s.off
}

func (s *backupScheduler) checkArguments(cmd *cobra.Command, args []string) error {
	s.then = strings.TrimSpace(s.then)
	switch {
	case !s.changes(args):
		return nil
	case s.off:
		return fmt.Errorf("%w: --off takes no DIR, --every, --at, --keep or --then", errUsage)
	case s.noTimer && (s.given("at") || s.given("keep") || s.then != ""):
		return fmt.Errorf("%w: --no-timer takes no --at or --keep, and only an empty --then", errUsage)
	case len(args) > 1:
		return exactly("DIR")(cmd, args)
	case len(args) == 1 && !filepath.IsAbs(args[0]):
		return fmt.Errorf("%w: DIR must be an absolute path; to show the schedule, leave it out, and to stop it, use --off", errUsage)
	}
	return checkKeep(cmd, s.keep)
}

func (s *backupScheduler) run(ctx context.Context, c *admin.Client, args []string) error {
	if s.off {
		return s.turnOff(ctx, c)
	}
	status, err := c.Status(ctx)
	if err != nil && s.changes(args) {
		err = retryUnavailable(ctx, func(ctx context.Context) (err error) {
			status, err = c.Status(ctx)
			return err
		})
	}
	if err != nil {
		return err
	}
	current := status.BackupSchedule
	switch {
	case !s.changes(args):
		return s.showCurrent(current)
	case s.noTimer:
		return s.expectOnly(ctx, c, current, args)
	}
	old, err := systemd.ReadBackupTimer()
	if err != nil && os.Geteuid() == 0 { // any other account is refused later
		return err
	}
	dir, err := s.keepOmitted(old, current, args)
	if err != nil {
		return err
	}
	expected, err := expectedBackups(dir, s.every)
	if err != nil {
		return err
	}
	return s.startTimer(ctx, c, expected)
}

var errNoScheduleDir = fmt.Errorf("%w: there is no schedule to change; give DIR", errUsage)

// keepOmitted takes the options that were left out from the old timer, and returns the directory.
func (s *backupScheduler) keepOmitted(old *systemd.BackupTimer, current *admin.BackupSchedule, args []string) (dir string, _ error) {
	if old == nil && len(args) == 0 {
		return "", errNoScheduleDir
	}
	if old == nil {
		old = &systemd.BackupTimer{Create: args}
	}
	dir = filepath.Clean(slices.Concat(args, old.Create)[0])
	if every, err := units.ParseDuration(old.Option("every")); err == nil && !s.given("every") {
		s.every = every
	}
	if keep, err := units.ParseInt[int](old.Option("keep")); err == nil && !s.given("keep") {
		s.keep = keep
	}
	if !s.given("at") {
		s.at = cmp.Or(old.At(), s.at)
	}
	if s.given("then") {
		return dir, nil
	}
	s.then = old.Option("then")
	if s.then != "" && dir != old.Create[0] || s.then == "" && current != nil && current.OffSite {
		return "", fmt.Errorf("%w: the schedule has an off-site copy; give its command for %q with --then, or end it with --then ''",
			errUsage, dir)
	}
	return dir, nil
}

// turnOff stops the timer first, because an interrupted run records the schedule with its failure.
func (s *backupScheduler) turnOff(ctx context.Context, c *admin.Client) error {
	note := "Stop any other timer or job that makes them, or its next run records the schedule again.\n"
	if !s.noTimer && systemd.HasBackupTimer(ctx) {
		if err := systemd.DisableBackupTimer(ctx); err != nil {
			return err
		}
		note = "The timer of this machine is off.\n" + note
	}
	if _, err := admin.ExpectNoBackups.Call(ctx, c, admin.None{}); err != nil {
		return fmt.Errorf("the cluster may still expect backups: %w", err)
	}
	return s.show(shownSchedule{}, note)
}

// expectOnly changes what the cluster expects of another scheduler.
func (s *backupScheduler) expectOnly(ctx context.Context, c *admin.Client, current *admin.BackupSchedule, args []string) error {
	if current != nil {
		args = append(args, current.Directory)
	}
	if len(args) == 0 {
		return errNoScheduleDir
	}
	if current != nil && !s.given("every") {
		s.every = time.Duration(current.EverySeconds) * time.Second
	}
	expected, err := expectedBackups(args[0], s.every)
	if err != nil {
		return err
	}
	expected.Machine = "" // the backups may run elsewhere
	if err := tell(ctx, c, admin.ExpectBackups, expected); err != nil {
		return err
	}
	offSite := current != nil && current.OffSite && !s.given("then")
	if err := reportRun(ctx, c, admin.BackupRun{Stage: admin.BackupsPlanned, OffSite: offSite}); err != nil {
		return err
	}
	return s.show(shownSchedule{Schedule: &expected, OffSite: offSite}, "")
}

func (s *backupScheduler) startTimer(ctx context.Context, c *admin.Client, expected admin.ExpectedBackups) error {
	dir := expected.Directory
	timer, err := s.timer(dir)
	if err != nil {
		return err
	}
	if os.Geteuid() != 0 || !systemd.HasBackupTimer(ctx) {
		return errors.New(`the timer needs root, systemd and the package; without them, run "partctl backup create DIR --every 24h" from cron`)
	}
	if _, err := checkBackupFile(ctx, c, filepath.Join(dir, "backup")); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Dir(dir)); err != nil {
		return fmt.Errorf("%w; create that directory, or check that the backup drive is mounted", err)
	}
	if err := nodebackup.CheckNewDirectory(dir); err != nil {
		return err
	}
	if err := tell(ctx, c, admin.ExpectBackups, expected); err != nil {
		return err
	}
	if err := reportRun(ctx, c, admin.BackupRun{Stage: admin.BackupsPlanned, OffSite: s.then != ""}); err != nil {
		return err
	}
	if err := timer.Enable(ctx); err != nil {
		return fmt.Errorf("the cluster now expects backups, but the timer is not set: %w", err)
	}
	if nodebackup.MountPoint(dir) == "/" {
		fmt.Fprintf(s.err, "Warning: %q is on the root file system. If a drive belongs there, mount it and repeat this command.\n", dir)
	}
	return s.show(shownSchedule{&expected, s.then != "", describeTimer(&timer)},
		"The timer is on. To back up now, run:\n  systemctl start partstore-backup\n")
}

func (s *backupScheduler) timer(dir string) (t systemd.BackupTimer, err error) {
	at, err := units.ParseTimeOfDay(s.at)
	if err != nil {
		return t, fmt.Errorf("%w: invalid --at %q; use a time such as 23:30", errUsage, s.at)
	}
	var regular bool
	if t.Calendar, regular = systemd.Calendar(s.every, at); !regular {
		return t, fmt.Errorf("%w: the timer supports --every 1h, 2h, 3h, 4h, 6h, 8h, 12h, 24h and 168h", errUsage)
	}
	t.Create = []string{dir, "--every=" + s.every.String(), "--mount=" + nodebackup.MountPoint(dir)}
	if s.keep > 0 {
		t.Create = append(t.Create, fmt.Sprint("--keep=", s.keep))
	}
	if s.then != "" {
		t.Create = append(t.Create, "--then="+s.then)
	}
	t.Connection, err = s.connectionFlags()
	return t, err
}

// connectionFlags returns the flags that reach the same cluster without this environment and working directory.
func (s *backupScheduler) connectionFlags() (flags []string, _ error) {
	if s.tokenFile == "" && s.getenv(tokenEnv) != "" {
		return nil, fmt.Errorf("%w: the timer cannot use %s; put the token in a file, and pass --token-file", errUsage, tokenEnv)
	}
	if address := cmp.Or(s.address, s.getenv(addressEnv)); address != "" {
		flags = append(flags, "--admin="+address)
	}
	for _, file := range []struct{ flag, path string }{
		{"--token-file=", cmp.Or(s.tokenFile, s.getenv(tokenFileEnv))},
		{"--ca-file=", cmp.Or(s.caFile, s.getenv(caEnv))},
		{"--pinned-cert=", cmp.Or(s.pinFile, s.getenv(pinEnv))},
	} {
		if file.path == "" {
			continue
		}
		path, err := filepath.Abs(file.path)
		if err != nil {
			return nil, err
		}
		flags = append(flags, file.flag+path)
	}
	return flags, nil
}
