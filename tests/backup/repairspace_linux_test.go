package backup

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

const (
	tightDriveBytes  = 48 << 20
	tightObjectBytes = 1<<20 + 1 // has a chunk on every drive
	tightCapacity    = 82        // about how many such objects fit
)

// tightSite has three nodes with one small drive each, and the default gc_grace.
type tightSite struct {
	*site
	dir     string
	objects map[string]string
}

func mountTightDrive(t testing.TB, dir string) {
	os.MkdirAll(dir, 0o700)
	if err := syscall.Mount("drive", dir, "tmpfs", 0, fmt.Sprint("size=", tightDriveBytes)); err != nil {
		t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
}

func startTightSite(t *testing.T) *tightSite {
	mountDrives := func(cfg *testprocess.Config) {
		cfg.Env = append(cfg.Env, "PARTSTORE_CHUNKS_IN_DATA_DIR=false", "PARTSTORE_GC_GRACE=10m")
		for node := 1; node <= 3; node++ {
			mountTightDrive(t, cfg.DriveDirs(node)[1])
		}
	}
	s := &tightSite{site: startPreparedSite(t, shape{3, 2}, mountDrives), dir: t.TempDir(), objects: map[string]string{}}
	s.expect(http.StatusOK, "", "PUT /data", "")
	s.partctl(0, nil, "wait", "--for", "clean")
	return s
}

// fillAndBackUp uploads count objects, or fewer if the drives fill up.
func (s *tightSite) fillAndBackUp(count int) {
	body := make([]byte, tightObjectBytes)
	for i := range count {
		rand.Read(body)
		path := fmt.Sprint("/data/", i)
		r, err := s.S3(1).Do(s.T.Context(), http.MethodPut, path, string(body))
		if err != nil || r.Status != http.StatusOK {
			if i < tightCapacity*9/10 {
				s.T.Fatalf("PUT %s: %d, %v", path, r.Status, err)
			}
			break
		}
		s.objects[path] = string(body)
	}
	s.partctl(0, nil, "backup", "create", s.dir)
}

// loseTwoDrives replaces the drives of nodes 2 and 3 with empty ones.
func (s *tightSite) loseTwoDrives() {
	lost := map[int]string{2: s.lastDriveOf(2), 3: s.lastDriveOf(3)}
	for node := range lost {
		s.Must(syscall.Unmount(s.Config().DriveDirs(node)[1], syscall.MNT_DETACH))
	}
	s.AwaitStatus(1, "the drives are missed", func(got admin.Status) bool { return got.Stores.Up == 1 })
	for node, drive := range lost {
		spare := s.Config().DataDir(node) + "-spare"
		mountTightDrive(s.T, spare)
		s.partctl(0, nil, "drive", "replace", drive, "--with", spare, "--override", "allow-data-loss", "--yes")
	}
}

func (s *tightSite) wantAllObjects() {
	s.T.Helper()
	for path, body := range s.objects {
		s.expect(http.StatusOK, body, "GET "+path, "")
	}
}

// wantOldChunks checks how many parts wait in the garbage queue, and that the surviving drive still has their chunks.
func (s *tightSite) wantOldChunks(want int) {
	s.T.Helper()
	garbage, err := s.Admin(1).Garbage(s.T.Context())
	s.Must(err)
	var fs syscall.Statfs_t
	s.Must(syscall.Statfs(s.Config().DriveDirs(1)[1], &fs))
	chunks := int(fs.Blocks-fs.Bfree) * int(fs.Bsize) / (tightObjectBytes / 2)
	if garbage.Parts != want || chunks < len(s.objects)+want {
		s.T.Fatalf("%d parts are queued, want %d; the drive has %d chunks for %d objects", garbage.Parts, want, chunks, len(s.objects))
	}
}

func (s *tightSite) clientWithToken(node int) *admin.Client {
	_, token, _ := strings.Cut(adminToken, "=")
	c, err := admin.NewClient(s.AdminURL(node), token)
	s.Must(err)
	return c
}

func (s *tightSite) pauseGC() (end func()) {
	s.partctl(0, nil, "gc", "pause", "--for", "1h")
	return func() { s.partctl(0, nil, "gc", "resume") }
}

// holdForBackup begins a backup through another node than the one that repairs.
func (s *tightSite) holdForBackup() (end func()) {
	started, err := admin.StartBackup.Call(s.T.Context(), s.clientWithToken(2), admin.None{})
	s.Must(err)
	return func() {
		_, err := admin.EndBackup.Call(s.T.Context(), s.clientWithToken(2), started.Hold)
		s.Must(err)
	}
}

// restoreOntoEqualDrives replaces the cluster with one that has the same data, and a restore hold.
func (s *tightSite) restoreOntoEqualDrives() (release func()) {
	for node := 1; node <= 3; node++ {
		s.Must(s.Kill(node))
	}
	s.site = s.restoreMetadata(s.dir, shape{3, 2})
	s.partctl(0, nil, "backup", "repair", s.dir)
	s.wantAllObjects()
	s.AwaitStatus(1, "all nodes vote", func(got admin.Status) bool { return len(got.Voters) == 3 })
	return func() { s.partctl(0, nil, "registry", "release") }
}

func TestRepairOfAFilledClusterFreesRemnantsExceptDuringAHold(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startTightSite(t)
	s.fillAndBackUp(tightCapacity * 9 / 10)
	s.loseTwoDrives()
	for reason, hold := range map[string]func() func(){"garbage collection is paused": s.pauseGC, "backup create": s.holdForBackup} {
		end := hold()
		s.refuses("needs space that is on hold", "backup", "repair", s.dir, "--dry-run")
		s.refuses(reason, "backup", "repair", s.dir)
		s.wantOldChunks(0)
		end()
	}

	// In the middle of the repair, a hold begins and clients delete objects.
	const deleted = 4
	var resume func()
	disturb := sync.OnceFunc(func() {
		resume = s.pauseGC()
		for i := range deleted {
			path := fmt.Sprint("/data/", i)
			s.expect(http.StatusNoContent, "", "DELETE "+path, "")
			delete(s.objects, path)
		}
	})
	r, err := nodebackup.Repair(s.T.Context(), s.clientWithToken(1), s.dir, nodebackup.RepairOptions{Progress: func(p nodebackup.Status) {
		if p.Total > 0 {
			disturb()
		}
	}})
	if err == nil || !strings.Contains(err.Error(), "needs space that is on hold") || r.StoredParts == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	s.wantOldChunks(deleted + int(r.StoredParts))

	resume()
	s.partctl(0, nil, "backup", "repair", s.dir)
	s.wantAllObjects()
	s.Await("no remnant is left", func() error { // a short drive may also have had the deleted objects freed
		garbage, err := s.Admin(1).Garbage(s.T.Context())
		if err == nil && garbage.Parts > deleted {
			err = fmt.Errorf("%d parts are queued", garbage.Parts)
		}
		return err
	})
}

func TestAFullClusterIsRestoredAndRepaired(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s := startTightSite(t)
	s.fillAndBackUp(2 * tightCapacity)
	release := s.restoreOntoEqualDrives()
	s.loseTwoDrives()
	s.refuses("needs space that is on hold: no chunk is freed after a restore", "backup", "repair", s.dir)
	s.wantOldChunks(0)
	release()
	s.partctl(0, nil, "backup", "repair", s.dir)
	s.wantAllObjects()
	s.wantOldChunks(0)
}

func TestRepairWithEnoughSpaceKeepsHeldChunks(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for reason, hold := range map[string]func(*tightSite) func(){
		"gc resume": (*tightSite).pauseGC, "backup create": (*tightSite).holdForBackup, "registry release": (*tightSite).restoreOntoEqualDrives,
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			s := startTightSite(t)
			s.fillAndBackUp(8)
			hold(s)
			s.loseTwoDrives()
			out, err := s.command("backup", "repair", s.dir).Output()
			before, _, stored := strings.Cut(string(out), "Stored 8 parts")
			if err != nil || !stored || !strings.Contains(before, reason) {
				t.Fatalf("%v\n%s", err, out)
			}
			s.wantAllObjects()
			s.refuses(reason, "gc", "run", "--override", "skip-grace")
			s.wantOldChunks(8)
		})
	}
}
