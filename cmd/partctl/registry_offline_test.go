package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/datadir"
)

// Commands that take a directory over do it once they are told which cluster is
// succeeded, can be repeated, and refuse what is not theirs, each with a status
// and a reason.
func TestTakeoverCommands(t *testing.T) {
	var backup backupReport
	_, stdout, _ := partctl(t, newFakeCluster(), "registry", "verify", goldenBackup, "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &backup); err != nil {
		t.Fatal(err)
	}
	old := backup.Cluster.String()
	dir := filepath.Join(t.TempDir(), "node1")
	temp := t.TempDir()
	secret, damaged := filepath.Join(temp, "secret"), filepath.Join(temp, "damaged")
	b, err := os.ReadFile(goldenBackup)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/2] ^= 1
	for path, content := range map[string][]byte{secret: []byte("secret of the test cluster\n"), damaged: b} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	registry := func(want int, shows string, args ...string) string {
		t.Helper()
		status, stdout, stderr := partctl(t, newFakeCluster(), append([]string{"registry"}, args...)...)
		if status != want || !strings.Contains(stdout+stderr, shows) {
			t.Errorf("partctl registry %s = %d, want %d with %q\n%s%s", strings.Join(args, " "), status, want, shows, stdout, stderr)
		}
		return stdout
	}
	other := strings.Repeat("7", len(old))

	registry(2, "--data-dir", "restore", goldenBackup)
	registry(1, "not the data directory", "restore", goldenBackup, "--data-dir", dir)
	registry(1, "damaged", "restore", damaged, "--data-dir", dir, "--name", "node1", "--confirm", old)
	registry(0, "add --confirm "+old, "restore", goldenBackup, "--data-dir", dir, "--name", "node1")
	registry(0, "work again after the restore", "restore", goldenBackup, "--data-dir", dir, "--name", "node1")
	registry(2, "does not match the cluster ID", "restore", goldenBackup, "--data-dir", dir, "--name", "node1", "--confirm", other)
	if _, err := os.Stat(filepath.Join(dir, "node.json")); !os.IsNotExist(err) {
		t.Errorf("what was refused, or only shown, made a node: %v", err)
	}
	var made takeoverResult
	stdout = registry(0, "", "restore", goldenBackup, "--data-dir", dir, "--name", "node1", "--confirm", old, "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &made); err != nil || !made.Done || made.Name != "node1" || made.Predecessor != backup.Cluster || made.Successor == nil {
		t.Fatalf("restore = %+v, %v", made, err)
	}
	current := made.Successor.String()

	registry(1, "has a quorum", "recover", "--data-dir", dir) // a single node needs no secret
	registry(1, `"code":"has_quorum"`, "recover", "--data-dir", dir, "--cluster-secret-file", secret, "--confirm", current, "-o", "json")
	if err := datadir.SaveSecrets(dir, datadir.NewSecrets()); err != nil { // as of a node without settings
		t.Fatal(err)
	}
	registry(1, `"code":"has_quorum"`, "recover", "--data-dir", dir, "-o", "json")

	registry(2, "malformed", "adopt", current, "seven", "--data-dir", dir)
	registry(1, `"code":"wrong_cluster"`, "adopt", other, old, "--data-dir", dir, "-o", "json")
	registry(0, "Done", "adopt", current, other, "--data-dir", dir)
	registry(0, "Done", "adopt", current, other, "--data-dir", dir)
	registry(1, "no copy of the registry", "recover", "--data-dir", dir, "--cluster-secret-file", secret)

	registry(0, "partctl registry adopt --data-dir DIR "+old, "restore", goldenBackup, "--data-dir", dir, "--confirm", old)
}

func TestRestoreListsTheCountersThatItRecomputes(t *testing.T) {
	b, err := os.ReadFile(goldenBackup)
	if err != nil {
		t.Fatal(err)
	}
	const checksumAt, rowsAt, endSize = 45, 49, 8 // the backup has one frame
	rows := b[rowsAt : len(b)-endSize]
	rows[bytes.Index(rows, []byte("\x02Bb"))+4]++ // the object count of bucket b
	binary.LittleEndian.PutUint32(b[checksumAt:], crc32.Checksum(rows, crc32.MakeTable(crc32.Castagnoli)))
	path := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	var backup backupReport
	status, stdout, stderr := partctl(t, newFakeCluster(), "registry", "verify", path, "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &backup); err != nil || status != 0 || len(backup.DerivedProblems) != 1 {
		t.Fatalf("verify = %d\n%s%s", status, stdout, stderr)
	}
	status, stdout, stderr = partctl(t, newFakeCluster(), "registry", "restore", path, "--data-dir", t.TempDir(), "--name", "node1", "--confirm", backup.Cluster.String())
	if status != 0 || !strings.Contains(stdout, backup.DerivedProblems[0]) {
		t.Errorf("restore = %d\n%s%s", status, stdout, stderr)
	}
}
