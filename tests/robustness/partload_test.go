package robustness

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestPartloadStartsNodesWithSeveralDrives(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	cmd := exec.Command(testbin.Path(t, "partload"), "--start", "1", "--drives", "3", "--partd", partd, "--dir", dir,
		"--workload", "upload", "--clients", "1", "--ops", "6", "--verify", "--strict")
	cmd.Env = append(os.Environ(), "PARTSTORE_SECRET_ACCESS_KEY_FILE=of-another-cluster")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, drive := range []string{"node1-drive2", "node1-drive3"} {
		if files, err := os.ReadDir(filepath.Join(dir, drive)); len(files) == 0 {
			t.Errorf("the node did not use %s: %v", drive, err)
		}
	}
}

// The proof in small: partload starts nodes, kills their leader under load, verifies its
// ledger and leaves nothing behind.
func TestPartloadTakesItsOwnClusterThroughAPlan(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	dir, scratch := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "plan"), []byte("faults: [{at: 2s, do: kill, node: leader, for: 1s}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(testbin.Path(t, "partload"), "--start", "3", "--partd", partd, "--faults", "plan", "--workload", "logs", "--rate", "20/s",
		"--api", "s3", "--nodes", "leader", "--retries", "120", "--verify", "--report", "report.json")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+scratch)
	out, err := cmd.CombinedOutput()
	r, unread := report.Read(filepath.Join(dir, "report.json"))
	if err != nil || unread != nil {
		t.Fatalf("%v, %v: %s", err, unread, out)
	}
	if len(r.Faults) != 1 || r.Faults[0].ToClean == nil || r.EndedBy != "faults" || r.Ledger.Nodes != 3 || r.Ledger.Verified == 0 {
		t.Errorf("%s", out)
	}
	if left, _ := os.ReadDir(scratch); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
