package health

import (
	"fmt"
	"strconv"

	"github.com/partstore/partstore/internal/words"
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

func backupDamaged(s *admin.Status) string {
	if s.LastBackup == nil || len(s.LastBackup.Damaged) == 0 {
		return ""
	}
	var numbers []string
	for _, n := range s.LastBackup.Damaged {
		numbers = append(numbers, strconv.FormatUint(n, 10))
	}
	return fmt.Sprintf("the backup directory %q has damaged backups: %s", s.LastBackup.DamagedDir, words.First(numbers, 10, ", "))
}
