package health

import (
	"cmp"
	"fmt"
	"time"

	"github.com/partstore/partstore/node/admin"
)

const (
	backupRisk   = "if the cluster is lost, you lose all writes since the last complete backup"
	backupAdvice = "check the backup drive and the log of the job. With the package, run `journalctl -u partstore-backup` on its machine, " +
		"and retry with `systemctl restart partstore-backup`. " +
		"A complete backup to its directory ends this finding, if any off-site copy succeeds too. " +
		"To stop expecting that copy, run `partctl backup schedule DIR --then ''`. " +
		"If you no longer want [scheduled backups](../guides/back-up-and-restore.md#back-up-every-night), run `partctl backup schedule --off`"
)

func backupFailed(s *admin.Status) string {
	b := s.BackupSchedule
	if b == nil || b.Failure == "" {
		return ""
	}
	return fmt.Sprintf("the scheduled backup (%s) failed: %s", b.Describe(), b.Failure)
}

func backupOverdue(s *admin.Status) string {
	b := s.BackupSchedule
	if b == nil || !b.Overdue {
		return ""
	}
	return fmt.Sprintf("the scheduled backup (%s) is overdue: no run has succeeded since %s", b.Describe(), b.Since.UTC().Format(time.RFC3339))
}

// BackupProblem returns the worst finding about the backups of the cluster, or "".
func BackupProblem(s *admin.Status) string {
	return cmp.Or(backupExposed(s), backupFailed(s), backupOverdue(s), backupDamaged(s))
}
