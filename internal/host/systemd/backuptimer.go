package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

const (
	backupService = "partstore-backup.service"
	backupTimer   = "partstore-backup.timer"

	createCommand = "/usr/bin/partctl backup create"

	day = 24 * time.Hour
)

// BackupTimer is a configuration of the package's backup units.
type BackupTimer struct {
	Calendar   string   // from Calendar
	Connection []string // the flags with which partctl reaches the cluster
	Create     []string // the arguments of "partctl backup create"
}

// Calendar returns an OnCalendar expression for runs at equal intervals, one of them at the time of day of at.
// It reports false unless every is a week, or a number of hours that divides a day.
func Calendar(every time.Duration, at time.Time) (string, bool) {
	switch {
	case every == 7*day:
		return "Sun " + at.Format("15:04"), true
	case every == day:
		return at.Format("15:04"), true
	case every <= 0 || every%time.Hour != 0 || day%every != 0:
		return "", false
	}
	hours := int(every / time.Hour)
	return fmt.Sprintf("%02d/%d:%02d", at.Hour()%hours, hours, at.Minute()), true
}

// HasBackupTimer reports whether systemd runs and has the package's timer.
func HasBackupTimer(ctx context.Context) bool {
	out, _ := output(ctx, "show", "--property=LoadState", backupTimer)
	return strings.Contains(out, "LoadState=loaded")
}

// Enable replaces any earlier configuration, and starts the timer now and at every boot.
func (t BackupTimer) Enable(ctx context.Context) error {
	if err := writeSchedule(backupService, t.service()); err != nil {
		return err
	}
	if err := writeSchedule(backupTimer, "[Timer]\nOnCalendar=\nOnCalendar="+t.Calendar+"\n"); err != nil {
		return err
	}
	if err := Run(ctx, "daemon-reload"); err != nil {
		return err
	}
	return Run(ctx, "enable", "--now", backupTimer)
}

// DisableBackupTimer stops the timer, and a backup that it has started.
func DisableBackupTimer(ctx context.Context) error {
	err := errors.Join(Run(ctx, "disable", "--now", backupTimer), Run(ctx, "stop", backupService))
	_ = Run(ctx, "reset-failed", backupService) // it fails if there is nothing to reset
	return err
}

func (t BackupTimer) service() string {
	return fmt.Sprintf(`[Service]
ExecStartPre=
ExecStartPre=-/usr/bin/partctl wait --timeout 2m%[1]s
ExecStart=
ExecStart=%[2]s%[1]s
`, execArguments(t.Connection), createCommand+execArguments(t.Create))
}

// execArguments quotes words so that systemd passes them on unchanged. Each is preceded by a space.
func execArguments(words []string) string {
	var line strings.Builder
	literal := strings.NewReplacer("%", "%%", "$", "$$")
	for _, word := range words {
		line.WriteString(" " + literal.Replace(strconv.Quote(word)))
	}
	return line.String()
}

func writeSchedule(unit, text string) error {
	if err := os.MkdirAll(filepath.Dir(scheduleFile(unit)), 0o755); err != nil {
		return err
	}
	text = "# \"partctl backup schedule\" replaces this file.\n" + text
	return vfs.ReplaceFile(vfs.OS{}, scheduleFile(unit), []byte(text))
}

func scheduleFile(unit string) string {
	return filepath.Join("/etc/systemd/system", unit+".d", "schedule.conf")
}
