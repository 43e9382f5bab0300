package health

import (
	"fmt"

	"github.com/partstore/partstore/node/admin"
)

const backupExposedAdvice = "mount the drive with the [options](backups.md#mounts-without-file-modes) that `partctl backup create` " +
	"prints, or back up to another drive and delete that directory. The next complete backup ends this finding. " +
	"If someone may have read the backups, replace the root key and the other secrets"

func backupExposed(s *admin.Status) string {
	if s.LastBackup == nil || s.LastBackup.ExposedDir == "" {
		return ""
	}
	return fmt.Sprintf("other accounts can read the secrets in the backup directory %q", s.LastBackup.ExposedDir)
}
