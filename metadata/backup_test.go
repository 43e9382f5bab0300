package metadata

import (
	"bytes"
	"testing"
)

func verifyBytes(b []byte) (BackupReport, error) {
	return VerifyBackup(bytes.NewReader(b), func(int) {})
}

// A backup made on any node includes every write that was acknowledged before it began, and is consistent although
// commits continue. The test also fails if the registry writes a kind of row that VerifyBackup does not know.
func TestBackupOfARunningClusterIsConsistent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	inc := setUpRegistry(t, c.nodes[0])
	worst, stop := commitForever(t, c.nodes[1], inc)
	defer stop()
	for i := range 5 {
		mark := newUpload(t, c.nodes[i%3], "b", "mark")
		worst() // waits for at least one more commit
		var out bytes.Buffer
		if err := c.nodes[(i+1)%3].Backup(t.Context(), &out); err != nil {
			t.Fatalf("Backup: %v", err)
		}
		report, err := verifyBytes(out.Bytes())
		if err != nil || len(report.Problems)+len(report.DerivedProblems) > 0 {
			t.Fatalf("VerifyBackup = %v, %v", append(report.Problems, report.DerivedProblems...), err)
		}
		if !bytes.Contains(out.Bytes(), mark.ID[:]) {
			t.Error("the backup has not what was acknowledged before")
		}
	}
}
