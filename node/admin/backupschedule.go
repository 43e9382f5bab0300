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
	// Failure is the error of a run. It is kept until a run succeeds.
	Failure string `json:"failure,omitempty"`
}

// BackupSchedule is the state of the scheduled backups.
type BackupSchedule struct {
	ExpectedBackups
	// Since is when the last successful run ended, or else when the schedule began.
	Since   time.Time `json:"since"`
	Overdue bool      `json:"overdue"`
	// OffSite says that only a run with an off-site copy counts.
	OffSite bool `json:"off_site,omitempty"`
	// RunningSince is the start of a run that has not ended.
	RunningSince time.Time `json:"running_since,omitzero"`
}

// BackupRunStage says what a BackupRun reports.
type BackupRunStage string

// The values of BackupRunStage.
const (
	BackupsPlanned BackupRunStage = "planned" // the schedule was set; only OffSite applies
	BackupRunning  BackupRunStage = "running" // repeated three times within BackupGrace
	BackupEnded    BackupRunStage = "ended"
)

// BackupRun reports the state of a run of "partctl backup create". A failure is reported with ExpectBackups.
type BackupRun struct {
	Stage   BackupRunStage `json:"stage"`
	Began   time.Time      `json:"began,omitzero"`     // identifies a scheduled run
	OffSite bool           `json:"off_site,omitempty"` // the run has an off-site step

	// The rest is the result. Number is 0 unless a backup was written.
	Directory string    `json:"directory,omitempty"`
	Number    uint64    `json:"number,omitempty"`
	Created   time.Time `json:"created,omitzero"`
	Complete  bool      `json:"complete,omitempty"`
	Copied    bool      `json:"copied,omitempty"`  // the off-site step has succeeded
	Damaged   []uint64  `json:"damaged,omitempty"` // the damaged backups that stay in the directory
}

// BackupGrace returns how late a scheduled run may be, and for how long it may be silent.
func BackupGrace(every time.Duration) time.Duration { return min(every/2, 45*time.Minute) }

// These routes decide only what health reports. The cluster does not run the backups.
var (
	ExpectBackups   = changes[ExpectedBackups, None]("POST /v1/backup/schedule", NoEvent, "expect scheduled backups").withToken()
	ExpectNoBackups = changes[None, None]("POST /v1/backup/schedule/off", NoEvent, "stop expecting scheduled backups").withToken()
	ReportBackupRun = changes[BackupRun, None]("POST /v1/backup/run", NoEvent, "record the state of a backup run").withToken()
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
