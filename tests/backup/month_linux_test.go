package backup

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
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

// month is a cluster that is 80% full, and is backed up to an unreliable share every night.
type month struct {
	*site
	share  *share
	dir    string
	drives []string
	rnd    *rand.Rand
	bodies *rand.ChaCha8

	usual    uint64 // percentFull without garbage
	uploads  int
	today    sums // from the client's requests alone
	backedUp sums // in the night of the newest backup
	newest   int
}

func TestThirtyNights(t *testing.T) {
	testtier.Slow(t)
	m := startMonth(t, testrand.Seed(t))
	faults := map[string]func() error{
		"hangs": m.share.hang, "fails": m.share.fail, "fills up": m.share.fillUp, "disappears": m.share.disappear,
	}
	nights := slices.Repeat([]string{"hangs", "fails", "fills up", "disappears", "works", "works"}, 5)
	m.rnd.Shuffle(len(nights)-1, func(i, j int) { nights[i], nights[j] = nights[j], nights[i] })
	failures := 0
	for i, night := range nights {
		m.changeObjects()
		t.Logf("night %d: the cluster is %d%% full, and the share %s", i+1, m.percentFull(), night)
		succeeded := true
		if fault := faults[night]; fault == nil {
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
	m := &month{share: newShare(t, "200m"), rnd: rand.New(rand.NewPCG(seed, 3)), today: sums{}}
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

func (m *month) scheduledRun() []string {
	return []string{"backup", "create", m.dir, "--every", "24h", "--mount", m.share.at, "--keep", "3"}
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

// checkMorning requires health to tell the truth about the night, and the newest backup to restore in either case.
func (m *month) checkMorning(succeeded bool) {
	var backups []struct{ Number int }
	m.partctl(0, &backups, "backup", "list", m.dir)
	if newest := backups[len(backups)-1].Number; newest > m.newest {
		m.newest, m.backedUp = newest, maps.Clone(m.today)
	} else if succeeded {
		m.T.Fatalf("the run succeeded, but the newest backup is still %d", newest)
	}
	m.AwaitStatus(2, "health shows the result of the night", func(status admin.Status) bool {
		failed := reports(status, admin.ReasonBackupFailed)
		if !succeeded {
			return failed
		}
		return !failed && status.LastBackup != nil && fmt.Sprint(status.LastBackup.Number) == fmt.Sprint(m.newest)
	})

	restored := m.restoreMetadata(m.dir, shape{1, 1})
	restored.partctl(0, nil, "backup", "repair", m.dir)
	got := sums{}
	for _, v := range restored.list("/data/?versions").Version {
		got[v.Key] = sha256.Sum256([]byte(restored.download("/data/" + v.Key).body))
	}
	if !maps.Equal(got, m.backedUp) {
		m.T.Fatalf("the %d objects of backup %d differ from the %d in the ledger", len(got), m.newest, len(m.backedUp))
	}
	restored.destroy()
}
