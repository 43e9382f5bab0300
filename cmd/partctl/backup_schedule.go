package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/host/systemd"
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
}

func newBackupSchedule(e *env) *cobra.Command {
	s := &backupScheduler{env: e}
	cmd := &cobra.Command{
		Use:   "schedule [DIR]",
		Short: "Turn scheduled backups on or off",
		Long: `Back up into DIR every night, with the package's systemd timer on this machine.
Run it as root on one node, while the backup drive is mounted. It replaces the
earlier schedule with all its options. Without DIR, show the schedule.

"partctl health" then reports a backup that fails or is overdue. With another
scheduler, such as cron, run "partctl backup create DIR --every 24h" instead.`,
		Example: `  partctl backup schedule /mnt/backup/partstore
  partctl backup schedule /mnt/backup/partstore --every 6h --at 00:30 --keep 28
  partctl backup schedule --off`,
		Args: s.checkArguments,
		RunE: e.runs(s.run),
	}
	flags := cmd.Flags()
	flags.DurationVar(&s.every, "every", 24*time.Hour, "interval: a number of hours that divides 24, or 168h for every Sunday")
	flags.StringVar(&s.at, "at", "04:00", "local `time` of one of the runs")
	flags.IntVar(&s.keep, "keep", 0, "keep this `number` of backups in DIR (default: as before)")
	flags.StringVar(&s.then, "then", "", thenHelp)
	flags.BoolVar(&s.off, "off", false, "stop this machine's timer, and stop expecting backups; no backup is deleted")
	flags.BoolVar(&s.noTimer, "no-timer", false, "change only what the cluster expects, because another scheduler runs the backups")
	return cmd
}

func (s *backupScheduler) checkArguments(cmd *cobra.Command, args []string) error {
	forTimer := slices.ContainsFunc([]string{"at", "keep", "then"}, cmd.Flags().Changed)
	turnsOn := len(args) > 0 || forTimer || cmd.Flags().Changed("every") || s.noTimer && !s.off
	switch {
	case !turnsOn:
		return nil
	case s.off:
		return fmt.Errorf("%w: --off takes no DIR, --every, --at, --keep or --then", errUsage)
	case s.noTimer && forTimer:
		return fmt.Errorf("%w: --no-timer takes no --at, --keep or --then", errUsage)
	}
	if err := exactly("DIR")(cmd, args); err != nil {
		return err
	}
	return cmp.Or(checkLocalBackup(args[0]), checkKeep(cmd, s.keep))
}

func (s *backupScheduler) run(ctx context.Context, c *admin.Client, args []string) error {
	switch {
	case s.off:
		return s.turnOff(ctx, c)
	case len(args) > 0:
		return s.turnOn(ctx, c, args[0])
	}
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if status.BackupSchedule == nil {
		return s.show(nil, "")
	}
	return s.show(&status.BackupSchedule.ExpectedBackups, "\"partctl health\" shows whether the backups succeed.\n")
}

func (s *backupScheduler) show(b *admin.ExpectedBackups, note string) error {
	text := "The cluster expects no backups"
	if b != nil {
		text = "The cluster expects a backup " + b.Describe()
	}
	return s.print(map[string]*admin.ExpectedBackups{"schedule": b}, func(w io.Writer) { fmt.Fprintf(w, "%s.\n%s", text, note) })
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
	return s.show(nil, note)
}

func (s *backupScheduler) turnOn(ctx context.Context, c *admin.Client, dir string) error {
	expected, err := expectedBackups(dir, s.every)
	if err != nil {
		return err
	}
	if !s.noTimer {
		return s.startTimer(ctx, c, expected)
	}
	expected.Machine = "" // the backups may run elsewhere
	if err := expectBackups(ctx, c, expected); err != nil {
		return err
	}
	return s.show(&expected, "")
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
	if err := expectBackups(ctx, c, expected); err != nil {
		return err
	}
	if err := timer.Enable(ctx); err != nil {
		return fmt.Errorf("the cluster now expects backups, but the timer is not set: %w", err)
	}
	if nodebackup.MountPoint(dir) == "/" {
		fmt.Fprintf(s.err, "Warning: %q is on the root file system. If a drive belongs there, mount it and repeat this command.\n", dir)
	}
	return s.show(&expected, "The timer is on ("+timer.Calendar+"). To back up now, run:\n  systemctl start partstore-backup\n")
}

func (s *backupScheduler) timer(dir string) (t systemd.BackupTimer, err error) {
	at, err := time.Parse("15:04", s.at)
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
