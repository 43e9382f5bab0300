package status

import (
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// backupSchedule returns nil unless this node knows that backups are expected.
func (cl *Cluster) backupSchedule() *admin.BackupSchedule {
	s, err := cl.open.Registry.BackupSchedule()
	if err != nil || s.Every == 0 {
		return nil
	}
	grace := s.Every / 2 // a run can take longer than the one before
	return &admin.BackupSchedule{
		ExpectedBackups: admin.ExpectedBackups{
			EverySeconds: int64(s.Every / time.Second), Machine: s.Machine, Directory: s.Directory, Failure: s.Failure,
		},
		Since:   s.Since,
		Overdue: cl.cfg.Now().Sub(s.Since).Abs() > s.Every+grace, // a date far in the future must not hide missing backups
	}
}

// BackupProblem returns what health reports about the backups of the cluster, or "".
func (cl *Cluster) BackupProblem() string {
	return health.BackupProblem(&admin.Status{BackupSchedule: cl.backupSchedule(), LastBackup: cl.lastBackup()})
}
