package systemd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// ReadBackupTimer returns what Enable has last written, or nil if it never has. Create includes the flags of the connection.
func ReadBackupTimer() (*BackupTimer, error) {
	service, err := os.ReadFile(scheduleFile(backupService))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // there is none
	}
	timer, timerErr := os.ReadFile(scheduleFile(backupTimer))
	if err := errors.Join(err, timerErr); err != nil {
		return nil, err
	}
	t, readable := parseBackupTimer(string(service), string(timer))
	if !readable {
		return nil, fmt.Errorf("%s was changed by hand; delete it, and give all options again", scheduleFile(backupService))
	}
	return &t, nil
}

func parseBackupTimer(service, timer string) (t BackupTimer, readable bool) {
	t.Calendar = lastValue(timer, "OnCalendar=")
	literal := strings.NewReplacer("%%", "%", "$$", "$")
	for rest := lastValue(service, "ExecStart="+createCommand); rest != ""; {
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return t, false
		}
		word, err := strconv.Unquote(literal.Replace(quoted))
		if err != nil {
			return t, false
		}
		t.Create, rest = append(t.Create, word), strings.TrimSpace(rest[len(quoted):])
	}
	return t, len(t.Create) > 0
}

func lastValue(unit, prefix string) (value string) {
	for line := range strings.Lines(unit) {
		if rest, found := strings.CutPrefix(line, prefix); found {
			value = strings.TrimSpace(rest)
		}
	}
	return value
}

// At returns the time of day of one of the runs, as HH:MM, or "" if Calendar has not made the expression.
func (t BackupTimer) At() string {
	if m := calendarTime.FindStringSubmatch(t.Calendar); m != nil {
		return m[1] + m[2]
	}
	return ""
}

var calendarTime = regexp.MustCompile(`^(?:Sun )?(\d\d)(?:/\d+)?(:\d\d)$`)

// Option returns the value of a flag of Create, or "".
func (t BackupTimer) Option(name string) string {
	for _, word := range t.Create {
		if value, found := strings.CutPrefix(word, "--"+name+"="); found {
			return value
		}
	}
	return ""
}
