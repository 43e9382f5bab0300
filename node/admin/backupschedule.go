package admin

import (
	"fmt"
	"time"
)

// MaxBackupInterval limits the interval of scheduled backups.
const MaxBackupInterval = 366 * 24 * time.Hour

// ExpectedBackups says how often to expect a complete backup, and from where.
type ExpectedBackups struct {
	EverySeconds int64  `json:"every_seconds"`
	Machine      string `json:"machine,omitempty"`
	Directory    string `json:"directory"`
	// Failure is the error of a run. It is kept until the next complete backup.
	Failure string `json:"failure,omitempty"`
}

// BackupSchedule is the state of the scheduled backups.
type BackupSchedule struct {
	ExpectedBackups
	// Since is when the last complete backup ended, or else when the schedule began.
	Since   time.Time `json:"since"`
	Overdue bool      `json:"overdue"`
}

// These routes decide only what health reports. The cluster does not run the backups.
var (
	ExpectBackups   = changes[ExpectedBackups, None]("POST /v1/backup/schedule", NoEvent, "expect scheduled backups").withToken()
	ExpectNoBackups = changes[None, None]("POST /v1/backup/schedule/off", NoEvent, "stop expecting scheduled backups").withToken()
)

// Describe returns the interval and the destination.
func (b ExpectedBackups) Describe() string {
	every := time.Duration(b.EverySeconds) * time.Second
	interval := every.String()
	if every%time.Hour == 0 {
		interval = fmt.Sprintf("%dh", every/time.Hour)
	}
	return fmt.Sprintf("every %s to %q", interval, b.Directory) + when(b.Machine != "", fmt.Sprintf(" on %q", b.Machine))
}
