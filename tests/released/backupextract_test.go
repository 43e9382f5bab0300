package released

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestBackupDirectoriesOfReleasesAreExtracted(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	archives, err := filepath.Glob("testdata/*backups-*.tar.gz")
	if err != nil || len(archives) < 4 {
		t.Fatal(archives, err)
	}
	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			dir := unpackBackups(t, archive)
			checkExtracted(t, dir, fullBackup)
			checkExtracted(t, dir, incrementalBackup)
		})
	}
}

func checkExtracted(t *testing.T, dir string, number int) {
	var was backedUp
	b, err := os.ReadFile(backedUpFile(dir, number))
	if err := errors.Join(err, json.Unmarshal(b, &was)); err != nil || len(was.Ledger.Objects) == 0 {
		t.Fatalf("the record of backup %d: %v", number, err)
	}
	backups, to := filepath.Join(dir, "backups"), t.TempDir()
	cmd := exec.CommandContext(t.Context(), today.partctl, "backup", "extract", backups, bucket, "--to", to, "--backup", strconv.Itoa(number))
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 3 || !strings.Contains(string(out), "sealed: the backup has no key to decrypt it: it uses SSE-C") {
		t.Errorf("%s: %s\n%s", cmd, cmd.ProcessState, out)
	}
	for key, o := range was.Ledger.Objects {
		body, err := os.ReadFile(filepath.Join(to, key))
		if absent := o.Gone || o.Read != nil; absent != (err != nil) || !absent && objectOf(body).Sum != o.Sum {
			t.Errorf("%q of backup %d has %d of %d bytes: %v", key, number, len(body), o.Size, err)
		}
	}
	for target, answer := range was.S3.Main { // these include old versions, SSE-S3 and SSE-KMS
		name, version, byID := strings.Cut(target[1:], "?versionId=")
		if !strings.Contains(name, "/") || strings.ContainsAny(name+version, "?&") {
			continue
		}
		args := []string{"extract", backups, name, "--to", "-"}
		if byID {
			args = append(args, "--version-id", version)
		}
		if got := onBackup(t, number, args...); got != answer.Body {
			t.Errorf("%s of backup %d is %.80q, want %.80q", target, number, got, answer.Body)
		}
	}
}
