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

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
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
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t)[nodeBackupsSince-1:] {
		t.Run(r.String(), func(t *testing.T) {
			archive := filepath.Join("testdata", fmt.Sprintf("backups-%d.tar.gz", r.Version))
			if *update == r.Version && !t.Run("record", func(t *testing.T) { recordNodeBackups(t, programsOf(t, r), archive) }) {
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
			t.Run("grown into a cluster", func(t *testing.T) {
				dir := unpackBackups(t, archive)
				growAndBackUp(t, filepath.Join(dir, "backups"), incrementalBackup)
				restoreUnpacked(t, dir, incrementalBackup)
			})
		})
	}
}

// growAndBackUp restores the newest backup of a single node, adds a node, and backs up both into the same directory.
func growAndBackUp(t *testing.T, backups string, newest int) {
	t.Helper()
	dir := t.TempDir()
	onBackup(t, newest, "restore", backups, "--data-dir", filepath.Join(dir, "node1"))
	secrets, err := datadir.LoadSecrets(filepath.Join(dir, "node1"))
	if err != nil {
		t.Fatal(err)
	}
	c := start(t, testprocess.Config{Partd: today.partd, Dir: dir, Nodes: 1, Later: 1, Env: []string{
		"PARTSTORE_ACCESS_KEY_ID=" + secrets.AccessKeyID, "PARTSTORE_SECRET_ACCESS_KEY=" + secrets.SecretAccessKey,
		"PARTSTORE_CLUSTER_SECRET=" + secrets.ClusterSecret, "PARTSTORE_SEALING_KEYS=" + secrets.SealingKeys,
	}})
	c.ClusterSecret = secrets.ClusterSecret
	c.Must(c.Start(2))
	c.AwaitReady()
	if out, status := c.ctl(today.partctl, 2, "backup", "create", backups); status != 0 || !strings.Contains(string(out), "2 nodes") {
		t.Fatalf("the backup through the new node ends with %d: %s", status, out)
	}
	for number := 1; number <= newest+1; number++ {
		verifyBackup(t, backups, number)
	}
}

// The current partctl extends the backup directory of a release. Once the directory has a backup of a cluster,
// the release leaves it alone.
func TestReleasesShareABackupDirectoryUntilItHasACluster(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range runnableReleases(t) {
		if r.Version < int(nodeBackupsSince) || r.Version >= int(clusterBackupsSince) {
			continue
		}
		t.Run(r.String(), func(t *testing.T) {
			p, backups := programsOf(t, r), filepath.Join(t.TempDir(), "backups")
			c := startAlone(t, p.partd, t.TempDir())
			c.rises(p.knows)
			c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
			objects := &shelf{cluster: c, ledger: &ledger{Objects: map[string]object{}}}
			objects.fill()
			c.obey(p.partctl, "backup create "+backups, "backup create "+backups)

			growAndBackUp(t, backups, 2)
			for _, marker := range []string{"intact", "damaged"} {
				for _, command := range []string{"create --keep 1", "verify", "restore --data-dir " + t.TempDir()} {
					if out, status := c.ctl(p.partctl, 1, words("backup "+command+" "+backups)...); status != 1 {
						t.Errorf("%s with the marker %s ends with %d: %s", command, marker, status, out)
					}
				}
				c.Must(os.WriteFile(filepath.Join(backups, "partstore-backup"), []byte("damaged"), 0o600))
			}
			verifyBackup(t, backups, 3)
		})
	}
}

func recordNodeBackups(t *testing.T, p programs, archive string) {
	startAlone(t, p.partd, t.TempDir()).recordBackups(p, archive)
}

// recordBackups makes two backups. In between, objects are added, replaced and deleted.
func (c *cluster) recordBackups(p programs, archive string) {
	dir := c.T.TempDir()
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

	c.Must(c.Client(1).CreateBucket(c.T.Context(), bucket))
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
	return restoreUnpacked(t, unpackBackups(t, archive), number)
}

func unpackBackups(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	if err := unpack(archive, dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func restoreUnpacked(t *testing.T, dir string, number int) (_ *sites, backups string) {
	t.Helper()
	c, backups := startFromBackup(t, dir, number)
	return c.checkRestored(dir, number), backups
}

func startFromBackup(t *testing.T, dir string, number int) (_ *cluster, backups string) {
	t.Helper()
	backups = filepath.Join(dir, "backups")
	verifyBackup(t, backups, number)
	onBackup(t, number, "restore", backups, "--data-dir", filepath.Join(dir, "node1"))
	c := startAlone(t, today.partd, dir)
	c.rises(today.knows)
	return c, backups
}

// checkRestored releases the restore hold, and compares the objects and the open upload with the record of a backup.
func (c *cluster) checkRestored(dir string, number int) *sites {
	c.T.Helper()
	was := backedUp{Ledger: &ledger{}}
	b, err := os.ReadFile(backedUpFile(dir, number))
	c.Must(err)
	c.Must(json.Unmarshal(b, &was))
	if len(was.Ledger.Objects) == 0 || len(was.Ledger.Open) == 0 || len(was.S3.Main) == 0 {
		c.T.Fatalf("the record of backup %d is incomplete: %s", number, b)
	}
	c.obey(today.partctl, "registry release", "gc run")
	c.sameResponses(was.S3.Main)
	objects := &shelf{cluster: c, ledger: was.Ledger}
	objects.complete(was.Ledger.Open[0])
	objects.checkEach()
	return &sites{cluster: c, recorded: was.S3}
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
