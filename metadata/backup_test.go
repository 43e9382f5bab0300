package metadata

import (
	"bytes"
	"testing"
)

func verifyBytes(b []byte) (BackupReport, error) {
	return VerifyBackup(bytes.NewReader(b), func(int) {})
}

// A backup has what was acknowledged before it was asked for, on any node, and
// is of one instant though commits go on. A kind of row that the check does not
// know would show here.
func TestBackupOfARunningClusterIsConsistent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	inc := stock(t, c.nodes[0])
	worst, stop := commitForever(t, c.nodes[1], inc)
	defer stop()
	for i := range 5 {
		mark := newUpload(t, c.nodes[i%3], "b", "mark")
		worst() // one more commit at least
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
