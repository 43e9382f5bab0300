package status

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestAMissedOrKilledRunShowsWithinAnHour(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Unix(1_800_000_000, 0)
	for name, tc := range map[string]struct {
		sinceSuccess, silence time.Duration // silence is 0 unless a run has begun
		overdue, failed       bool
	}{
		"due":                   {day + 10*time.Minute, 0, false, false},
		"missed":                {day + time.Hour, 0, true, false},
		"long, but alive":       {day + 3*time.Hour, 15 * time.Minute, false, false},
		"alive, but far behind": {day + 13*time.Hour, 15 * time.Minute, true, false},
		"killed":                {2 * time.Hour, time.Hour, false, true},
	} {
		var runs metadata.BackupRuns
		if tc.silence > 0 {
			runs.Began, runs.Alive = now.Add(-tc.silence), now.Add(-tc.silence)
		}
		b := judgeSchedule(metadata.BackupSchedule{Every: day, Since: now.Add(-tc.sinceSuccess)}, runs, now)
		if b.Overdue != tc.overdue || b.Failure != "" != tc.failed {
			t.Errorf("%s: %+v", name, b)
		}
	}
}
