package maintenance

import (
	"errors"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
)

// ForgetBackups removes from a restored registry what it says about backups and their runs. It is all older than the
// restored backup, whose own run would seem to have been killed. The schedule and an exposed directory stay.
func ForgetBackups(m *objects.Machine) error {
	var last CompletedBackup
	_, err := m.Get(lastBackupKey(), last.Code)
	if last.Exposed == "" {
		err = errors.Join(err, m.Delete(lastBackupKey()))
	} else {
		err = errors.Join(err, m.Put(lastBackupKey(), (&CompletedBackup{Exposed: last.Exposed}).Code))
	}
	var s BackupSchedule
	scheduled, errSchedule := m.Get(backupScheduleKey(), s.Code)
	if s.Failure = ""; scheduled {
		err = errors.Join(err, m.Put(backupScheduleKey(), s.Code))
	}
	return errors.Join(err, errSchedule, changeRuns(m, func(r *BackupRuns) { *r = BackupRuns{OffSite: r.OffSite} }))
}
