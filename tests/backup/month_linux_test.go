package backup

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// sums has the SHA-256 of each object, by key.
type sums map[string][sha256.Size]byte

// month is a cluster that is 80% full, and is backed up to an unreliable share every night. restic copies that off site.
type month struct {
	*site
	share  *share
	dir    string
	drives []string
	rnd    *rand.Rand
	bodies *rand.ChaCha8

	usual   uint64 // percentFull without garbage
	uploads int
	today   sums // from the client's requests alone
	newest  int
	nights  map[int]sums // today, in the night of each backup
	restic  string       // a shell command
	spare   string       // an empty drive of the share's size
}

func TestThirtyNights(t *testing.T) {
	testtier.Slow(t)
	m := startMonth(t, testrand.Seed(t))
	faults := map[string]func() error{
		"hangs": m.share.hang, "fails": m.share.fail, "fills up": m.share.fillUp, "disappears": m.share.disappear,
	}
	runs := map[string]func(){ // the share works, but no copy is made
		"has a copy that hangs":    func() { m.partctl(1, nil, m.runWith("--every", "3s", "--then", "sleep 100")...) },
		"has a run that is killed": func() { m.partctl(-1, nil, m.runWith("--every", "20s", "--then", "kill -9 $PPID")...) },
		"has a run without --then": func() { m.partctl(0, nil, m.runWith("--every", "24h")...) },
	}
	kinds := slices.Concat(slices.Sorted(maps.Keys(faults)), slices.Sorted(maps.Keys(runs)), []string{"works", "works", "works"})
	nights := slices.Repeat(kinds, 3)
	m.rnd.Shuffle(len(nights)-1, func(i, j int) { nights[i], nights[j] = nights[j], nights[i] })
	failures := 0
	for i, night := range nights {
		m.changeObjects()
		t.Logf("night %d: the cluster is %d%% full, and the share %s", i+1, m.percentFull(), night)
		succeeded := true
		if run := runs[night]; run != nil {
			run()
			succeeded = false
		} else if fault := faults[night]; fault == nil {
			m.partctl(0, nil, m.scheduledRun()...)
		} else if succeeded = m.backUpWith(fault); !succeeded {
			failures++
		}
		m.share.comeBack()
		m.checkMorning(succeeded)
	}
	if failures == 0 {
		t.Error("no fault had an effect")
	}
}

func startMonth(t *testing.T, seed uint64) *month {
	m := &month{share: newShare(t, "200m"), rnd: rand.New(rand.NewPCG(seed, 3)), today: sums{}, nights: map[int]sums{}}
	m.startRestic(t)
	m.dir = filepath.Join(m.share.at, "nightly")
	m.bodies = rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed)))
	cfg := testprocess.Config{Dir: t.TempDir(), Nodes: 3, Drives: 2, Env: []string{
		adminToken, "PARTSTORE_IGNORE_SHARED_HARDWARE=true", "PARTSTORE_CHUNKS_IN_DATA_DIR=false",
		"PARTSTORE_SCHEME=2+1", "PARTSTORE_GC_GRACE=1s", "PARTSTORE_GC_INTERVAL=1s",
	}}
	for i := 1; i <= cfg.Nodes; i++ {
		m.drives = append(m.drives, mountTmpfs(t, cfg.DriveDirs(i)[1], "48m"))
	}
	m.site = &site{Cluster: testprocess.Start(t, cfg), program: testbin.Path(t, "partctl")}
	m.AwaitStatus(1, "the voters are chosen", func(status admin.Status) bool { return len(status.Voters) == cfg.Nodes })
	m.expect(http.StatusOK, "", "PUT /data", "")
	for m.percentFull() < 80 {
		m.upload(fmt.Sprint(m.uploads))
	}
	m.usual = m.percentFull()
	m.partctl(0, nil, m.scheduledRun()...)
	m.checkMorning(true)
	return m
}

func (m *month) runWith(options ...string) []string {
	return append([]string{"backup", "create", m.dir, "--mount", m.share.at, "--keep", "3"}, options...)
}

// scheduledRun tags the snapshots that are whole. restic also saves one of a share that fails while it is read.
func (m *month) scheduledRun() []string {
	return m.runWith("--every", "24h", "--then", fmt.Sprintf("cd %q && %s backup . && %[2]s tag --add whole latest", m.dir, m.restic))
}

func (m *month) startRestic(t *testing.T) {
	if _, err := exec.LookPath("restic"); err != nil {
		t.Skip("SKIPPED:", err)
	}
	m.restic = fmt.Sprintf("RESTIC_PASSWORD=password restic --quiet --no-cache --repo %q", t.TempDir())
	m.share.run("sh", "-c", m.restic+" init")
	m.spare = mountTmpfs(t, t.TempDir(), "200m")
}

func (m *month) percentFull() (fullest uint64) {
	for _, drive := range m.drives {
		var space syscall.Statfs_t
		m.Must(syscall.Statfs(drive, &space))
		fullest = max(fullest, 100*(space.Blocks-space.Bavail)/space.Blocks)
	}
	return fullest
}

func (m *month) upload(key string) {
	body := make([]byte, 600<<10)
	m.bodies.Read(body)
	m.expect(http.StatusOK, "", "PUT /data/"+key, string(body))
	m.today[key] = sha256.Sum256(body)
	m.uploads++
}

// changeObjects replaces enough data to fill the cluster within a few days, unless it frees space.
func (m *month) changeObjects() {
	m.Await("yesterday's garbage is freed", func() error {
		if percent := m.percentFull(); percent > m.usual+2 {
			return fmt.Errorf("a drive is %d%% full", percent)
		}
		return nil
	})
	keys := slices.Sorted(maps.Keys(m.today))
	m.upload(pick(m.rnd, keys))
	m.upload(pick(m.rnd, keys))
	m.upload(fmt.Sprint(m.uploads))
	deleted := pick(m.rnd, keys)
	m.expect(http.StatusNoContent, "", "DELETE /data/"+deleted, "")
	delete(m.today, deleted)
}

// backUpWith injects a fault before or during a run, which must end by itself.
func (m *month) backUpWith(fault func() error) (succeeded bool) {
	defer m.share.respond()
	args := append(m.scheduledRun(), "--stall-timeout", "5s")
	stage := pick(m.rnd, []string{"", "Copying metadata", "Copying and verifying data", "Copying and verifying data", "Deleting"})
	var run *testprocess.Process
	if stage == "" {
		m.Must(fault())
		run = testprocess.Spawn(m.T, m.command(args...), testprocess.Options{})
	} else {
		run = m.pausedAt(stage, time.Duration(m.rnd.IntN(10))*time.Millisecond, args...)
		m.Must(fault())
		run.Signal(syscall.SIGCONT)
	}
	// Unlike a hard NFS mount, a frozen file system keeps a process from exiting.
	run.Eventually("the run ends", func() bool { return !run.Running() || strings.Contains(run.Output(), "made no progress") })
	m.share.respond()
	status := run.Wait()
	lines := strings.Split(strings.TrimSpace(run.Stderr.String()), "\n")
	m.T.Logf("fault at %q, exit status %d: %s", stage, status, lines[len(lines)-1])
	return status == 0
}

// checkMorning requires health to tell the truth about the night, and the newest backup of each copy to restore in either case.
func (m *month) checkMorning(succeeded bool) {
	if newest := m.newestIn(m.dir); newest > m.newest {
		m.newest, m.nights[newest] = newest, maps.Clone(m.today)
	} else if succeeded {
		m.T.Fatalf("the run succeeded, but the newest backup is still %d", newest)
	}
	fetched := filepath.Join(m.spare, "fetched")
	m.Must(os.RemoveAll(fetched))
	m.share.run("sh", "-c", fmt.Sprintf("%s restore latest --tag whole --target %q", m.restic, fetched))
	offSite := m.newestIn(fetched)
	m.AwaitStatus(2, "health shows the result of the night", func(status admin.Status) bool {
		last := status.LastBackup
		if last == nil || last.OffSite == nil || last.OffSite.Number != offSite || last.Number > m.newest {
			return false
		}
		failed := reports(status, admin.ReasonBackupFailed)
		return failed != succeeded && (failed || last.Number == m.newest && offSite == m.newest)
	})
	m.checkRestore(m.dir, m.newest)
	m.checkRestore(fetched, offSite)
}

func (m *month) newestIn(dir string) int {
	var backups []struct{ Number int }
	m.partctl(0, &backups, "backup", "list", dir)
	return backups[len(backups)-1].Number
}

func (m *month) checkRestore(dir string, number int) {
	restored := m.restoreMetadata(dir, shape{1, 1})
	restored.partctl(0, nil, "backup", "repair", dir)
	got := sums{}
	for _, v := range restored.list("/data/?versions").Version {
		got[v.Key] = sha256.Sum256([]byte(restored.download("/data/" + v.Key).body))
	}
	if !maps.Equal(got, m.nights[number]) {
		m.T.Fatalf("the %d objects of backup %d in %s differ from the %d in the ledger", len(got), number, dir, len(m.nights[number]))
	}
	restored.destroy()
}
