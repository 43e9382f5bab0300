package status

import (
	"cmp"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// backupSchedule returns nil unless this node knows that backups are expected.
func (cl *Cluster) backupSchedule() *admin.BackupSchedule {
	s, err := cl.open.Registry.BackupSchedule()
	if err != nil || s.Every == 0 {
		return nil
	}
	runs, err := cl.open.Registry.BackupRuns()
	if err != nil {
		return nil
	}
	return judgeSchedule(s, runs, cl.cfg.Now())
}

// leastSilence is for how long a run of any schedule may be silent. It outlasts an election.
const leastSilence = 10 * time.Second

// judgeSchedule uses absolute differences, because a date far in the future must not hide missing backups.
func judgeSchedule(s metadata.BackupSchedule, runs metadata.BackupRuns, now time.Time) *admin.BackupSchedule {
	b := &admin.BackupSchedule{Since: s.Since, OffSite: runs.OffSite}
	b.ExpectedBackups = admin.ExpectedBackups{EverySeconds: int64(s.Every / time.Second), Machine: s.Machine, Directory: s.Directory}
	grace := admin.BackupGrace(s.Every)
	switch {
	case runs.Alive.IsZero():
	case now.Sub(runs.Alive).Abs() > max(grace, leastSilence):
		runs.Vanished = runs.Began
	default:
		b.RunningSince, grace = runs.Began, s.Every/2 // a run can take longer than the one before
	}
	b.Overdue = now.Sub(s.Since).Abs() > s.Every+grace
	b.Failure = cmp.Or(s.Failure,
		describeRun(runs.Vanished, "reported no result; it was killed, or lost contact with the cluster"),
		describeRun(runs.WithoutCopy, "had no --then command, but the schedule expects an off-site copy"))
	return b
}

func describeRun(began time.Time, what string) string {
	if began.IsZero() {
		return ""
	}
	return "the run that began at " + began.UTC().Format(time.RFC3339) + " " + what
}

// BackupProblem returns what health reports about the backups of the cluster, or "".
func (cl *Cluster) BackupProblem() string {
	return health.BackupProblem(&admin.Status{BackupSchedule: cl.backupSchedule(), LastBackup: cl.lastBackup()})
}
