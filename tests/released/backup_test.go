package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// nodeBackupsSince is the cluster version of the first release with "partctl backup".
const nodeBackupsSince = metadata.Version8

// The numbers of the two backups in a recorded directory.
const (
	fullBackup        = 1
	incrementalBackup = 2
)

// backedUp is what clients got from the release when it made one backup.
type backedUp struct {
	Ledger *ledger  `json:"ledger"`
	S3     recorded `json:"s3"`
}

// The current code verifies and restores a full and an incremental backup that a release made of a
// single node, and adds a backup to the same directory.
func TestBackupDirectoriesOfReleasesRestoreWhole(t *testing.T) {
	t.Parallel()
	for _, r := range releases(t)[nodeBackupsSince-1:] {
		t.Run(r.String(), func(t *testing.T) {
			archive := filepath.Join("testdata", fmt.Sprintf("backups-%d.tar.gz", r.Version))
			if *update == r.Version && !t.Run("record", func(t *testing.T) { recordBackups(t, programsOf(t, r), archive) }) {
				return
			}
			t.Run("full", func(t *testing.T) {
				s, _ := restoreBackup(t, archive, fullBackup)
				s.wantS3(http.StatusNotFound, "GET", "/"+bucket+"/later", "")
				s.wantError("NoSuchBucket", "GET", "/history", nil, "")
			})
			t.Run("incremental", func(t *testing.T) {
				s, backups := restoreBackup(t, archive, incrementalBackup)
				s.checkVersions()
				s.checkLocks()
				s.checkQuotas()
				s.checkIdentities()
				if r.Version >= int(kmsSince) {
					s.checkKMS()
				}
				s.obey(today.partctl, "backup create "+backups)
				for number := fullBackup; number <= incrementalBackup+1; number++ {
					verifyBackup(t, backups, number)
				}
				s.Must(os.Remove(filepath.Join(backups, "1.registry"))) // the new backup has added a copy
				onBackup(t, incrementalBackup, "restore", backups, "--data-dir", filepath.Join(t.TempDir(), "trial"))
			})
		})
	}
}

// recordBackups backs up a node twice. In between, objects are added, replaced and deleted.
func recordBackups(t *testing.T, p programs, archive string) {
	dir, c := t.TempDir(), startAlone(t, p.partd, t.TempDir())
	c.rises(p.knows)
	objects := &shelf{cluster: c, ledger: &ledger{Objects: map[string]object{}}}
	s := &sites{cluster: c, recorded: newRecorded()}
	backUp := func(number int, registryFile string) {
		backups := filepath.Join(dir, "backups")
		c.obey(p.partctl, "backup create "+backups)
		_, err := os.Stat(filepath.Join(backups, registryFile))
		c.Must(err)
		b, err := json.MarshalIndent(backedUp{objects.ledger, s.recorded}, "", " ")
		c.Must(err)
		c.Must(os.WriteFile(backedUpFile(dir, number), b, 0o600))
	}

	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	objects.fill()
	maps.Copy(s.Main, c.fillS3())
	backUp(fullBackup, "1.registry")

	objects.put("later", text("later", 90_000), nil)
	objects.put("replaced", text("replaced again", 90_000), nil)
	objects.remove("appended")
	s.fillVersions(p)
	s.fillLocks(p)
	s.fillIdentities(p)
	s.fillQuotas(p)
	if p.knows >= kmsSince {
		s.fillKMS(p)
	}
	backUp(incrementalBackup, "2.delta")
	c.Must(pack(dir, archive))
}

func backedUpFile(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprintf("told-%d.json", number))
}

// restoreBackup starts a node from one backup of an archive, and checks its objects and its open upload.
// It also returns the backup directory.
func restoreBackup(t *testing.T, archive string, number int) (_ *sites, backups string) {
	t.Helper()
	dir := t.TempDir()
	if err := unpack(archive, dir); err != nil {
		t.Fatal(err)
	}
	backups = filepath.Join(dir, "backups")
	verifyBackup(t, backups, number)
	onBackup(t, number, "restore", backups, "--data-dir", filepath.Join(dir, "node1"))
	c := startAlone(t, today.partd, dir)
	c.rises(today.knows)

	was := backedUp{Ledger: &ledger{}}
	b, err := os.ReadFile(backedUpFile(dir, number))
	c.Must(err)
	c.Must(json.Unmarshal(b, &was))
	if len(was.Ledger.Objects) == 0 || len(was.Ledger.Open) == 0 || len(was.S3.Main) == 0 {
		t.Fatalf("the record of backup %d is incomplete: %s", number, b)
	}
	c.obey(today.partctl, "registry release", "gc run")
	c.sameResponses(was.S3.Main)
	objects := &shelf{cluster: c, ledger: was.Ledger}
	objects.complete(was.Ledger.Open[0])
	objects.checkEach()
	return &sites{cluster: c, recorded: was.S3}, backups
}

func verifyBackup(t *testing.T, backups string, number int) {
	t.Helper()
	if out := onBackup(t, number, "verify", backups); !strings.Contains(out, fmt.Sprintf("Backup %d is intact.", number)) {
		t.Errorf("backup %d is not reported as intact:\n%s", number, out)
	}
}

// onBackup runs a "partctl backup" command that needs no node, and returns its output.
func onBackup(t *testing.T, number int, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), today.partctl, "backup")
	cmd.Args = append(append(cmd.Args, args...), "--backup", strconv.Itoa(number))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
