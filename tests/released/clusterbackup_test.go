package released

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// clusterBackupsSince is the cluster version of the first release that backs up several nodes.
const clusterBackupsSince = metadata.Version10

// The current code verifies a full and an incremental backup that a release made of three nodes, restores each onto a
// new node, and adds a backup to the same directory.
func TestClusterBackupDirectoriesOfReleasesRestoreWhole(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t)[clusterBackupsSince-1:] {
		t.Run(r.String(), func(t *testing.T) {
			archive := filepath.Join("testdata", fmt.Sprintf("cluster-backups-%d.tar.gz", r.Version))
			if *update == r.Version && !t.Run("record", func(t *testing.T) { recordClusterBackups(t, programsOf(t, r), archive) }) {
				return
			}
			t.Run("full", func(t *testing.T) {
				s, _ := restoreCluster(t, archive, fullBackup)
				s.wantS3(http.StatusNotFound, "GET", "/"+bucket+"/later", "")
				s.wantError("NoSuchBucket", "GET", "/history", nil, "")
			})
			t.Run("incremental", func(t *testing.T) {
				s, backups := restoreCluster(t, archive, incrementalBackup)
				s.checkVersions()
				s.checkLocks()
				s.checkQuotas()
				s.checkIdentities()
				s.checkKMS()
				s.obey(today.partctl, "backup create "+backups)
				for number := fullBackup; number <= incrementalBackup+1; number++ {
					verifyBackup(t, backups, number)
				}
			})
		})
	}
}

func recordClusterBackups(t *testing.T, p programs, archive string) {
	c := start(t, testprocess.Config{Partd: p.partd, Dir: t.TempDir(), Nodes: 3, Env: []string{"PARTSTORE_SCHEME=2+1"}})
	c.recordBackups(p, archive)
}

// restoreCluster is restoreBackup for the backup of a cluster, whose object data needs a step of its own.
func restoreCluster(t *testing.T, archive string, number int) (_ *sites, backups string) {
	t.Helper()
	dir := unpackBackups(t, archive)
	c, backups := startFromBackup(t, dir, number)
	c.obey(today.partctl, "backup repair "+backups)
	return c.checkRestored(dir, number), backups
}
