package main

import (
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

// shownSchedule is the output of "backup schedule".
type shownSchedule struct {
	Schedule *admin.ExpectedBackups `json:"schedule"`
	OffSite  bool                   `json:"off_site,omitempty"`
	Timer    *shownTimer            `json:"timer,omitempty"`
}

// shownTimer has what only the timer's machine knows. The cluster never learns the command, which may contain a password.
type shownTimer struct {
	Calendar string `json:"calendar"`
	Keep     int    `json:"keep,omitempty"`
	Then     string `json:"then,omitempty"`
}

func describeTimer(t *systemd.BackupTimer) *shownTimer {
	keep, _ := units.ParseInt[int](t.Option("keep")) // 0 if it is absent
	return &shownTimer{Calendar: t.Calendar, Keep: keep, Then: t.Option("then")}
}

func (s *backupScheduler) showCurrent(current *admin.BackupSchedule) error {
	if current == nil {
		return s.show(shownSchedule{}, "")
	}
	shown := shownSchedule{Schedule: &current.ExpectedBackups, OffSite: current.OffSite}
	note := "\"partctl health\" shows whether the backups succeed.\n"
	if timer, _ := systemd.ReadBackupTimer(); timer != nil && timer.Create[0] == current.Directory { // only root can read it
		shown.Timer = describeTimer(timer)
	} else if current.Machine != "" {
		note += "To see the options of a timer, run this command as root on its machine.\n"
	}
	return s.show(shown, note)
}

func (s *backupScheduler) show(shown shownSchedule, note string) error {
	return s.print(shown, func(w io.Writer) {
		if shown.Schedule == nil {
			fmt.Fprintf(w, "The cluster expects no backups.\n%s", note)
			return
		}
		fmt.Fprintf(w, "The cluster expects a backup %s.\n", shown.Schedule.Describe())
		offSite := "none"
		if shown.OffSite {
			offSite = "expected after each backup"
		}
		if t := shown.Timer; t != nil {
			fmt.Fprintf(w, "Time: %s\n", terminal.Line(t.Calendar))
			if t.Keep > 0 {
				fmt.Fprintf(w, "Backups kept: %d\n", t.Keep)
			}
			if t.Then != "" {
				offSite = terminal.Command([]string{"--then", t.Then})
			}
		}
		fmt.Fprintf(w, "Off-site copy: %s\n%s", offSite, note)
	})
}
