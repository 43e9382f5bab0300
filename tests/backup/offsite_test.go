package backup

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func (s *site) wantNight(failed bool, last, offSite int) {
	s.T.Helper()
	s.AwaitStatus(1, fmt.Sprintf("failed is %t, with backup %d and copy %d", failed, last, offSite), func(status admin.Status) bool {
		b := status.LastBackup
		return reports(status, admin.ReasonBackupFailed) == failed &&
			b != nil && b.Number == last && b.OffSite != nil && b.OffSite.Number == offSite
	})
}

func TestOnlyARunWithItsOffSiteCopyCounts(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, dir := startSite(t, shape{1, 1}), filepath.Join(t.TempDir(), "backup")
	run := func(status int, options ...string) {
		t.Helper()
		s.partctl(status, nil, append([]string{"backup", "create", dir}, options...)...)
	}
	run(1, "--every", "24h", "--then", "false")
	s.wantNight(true, 1, 0)
	run(0, "--every", "24h", "--then", fmt.Sprintf("%q health | grep -q backup_failed", s.program)) // the local backup has not cleared it
	s.wantNight(false, 2, 2)

	run(0, "--every", "24h")
	s.wantNight(true, 3, 2)
	run(0)
	s.wantNight(true, 4, 2)
	run(0, "--then", fmt.Sprintf("%[1]q backup verify %[2]q && ! %[1]q backup create %[2]q", s.program, dir)) // only readers are let in
	s.wantNight(false, 5, 5)

	run(-1, "--every", "24h", "--then", "sleep 1; kill -9 $PPID; sleep 1000") // the output ends only once the command is stopped
	run(-1, "--every", "24h", "--then", "kill -9 $PPID")
	s.wantNight(true, 7, 5)
	run(1, "--every", "24h", "--then", fmt.Sprintf("rm %[2]q/chunks/lock && %[1]q backup create %[2]q", s.program, dir))
	s.wantNight(true, 9, 5)

	s.partctl(0, nil, "backup", "schedule", "--no-timer", "--then", "")
	run(0, "--every", "24h")
	s.wantNight(false, 10, 5)
}

func TestDamageInAKeptBackupIsAFinding(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, dir := startSite(t, shape{1, 1}), filepath.Join(t.TempDir(), "backup")
	s.expect(http.StatusOK, "", "PUT /data", "")
	s.expect(http.StatusOK, "", "PUT /data/a", strings.Repeat("a", 200_000))
	s.partctl(0, nil, "backup", "create", dir, "--keep", "2")
	s.expect(http.StatusNoContent, "", "DELETE /data/a", "")
	segments, err := filepath.Glob(filepath.Join(dir, "chunks", "segments", "*"))
	s.Must(err)
	for _, name := range segments {
		b, err := os.ReadFile(name)
		s.Must(err)
		s.Must(os.WriteFile(name, []byte(strings.Replace(string(b), "aaaaaaaaaaaaaaaa", "aaaaaaaaaaaaaaab", 1)), 0o600))
	}
	for _, damaged := range []bool{true, false} { // the second run deletes the first backup
		s.partctl(0, nil, "backup", "create", dir)
		s.partctl(0, nil, "backup", "create", dir+"-other")
		s.AwaitStatus(1, fmt.Sprint("damage is ", damaged), func(s admin.Status) bool { return reports(s, admin.ReasonBackupDamaged) == damaged })
	}
}

func TestASingleNodesBackupHasTwoManifestsAndANewNumber(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, dir := startSite(t, shape{1, 1}), filepath.Join(t.TempDir(), "backup")
	s.partctl(0, nil, "backup", "create", dir)
	s.partctl(0, nil, "backup", "create", dir)
	s.Must(os.Remove(filepath.Join(dir, "2.json")))
	s.wantBackups(dir, 1, 2)
	s.Must(os.Remove(filepath.Join(dir, "2.json.copy")))
	s.partctl(0, nil, "backup", "create", dir)
	s.wantBackups(dir, 1, 3)
}
