// Package backup backs up real clusters under load and faults, loses them, and compares what a restore or a repair
// brings back with the ledger of a client.
package backup

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

var seeds = flag.Uint64("seeds", 1, "number of clusters in each test, with consecutive seeds")

// gcGrace is so short that only a backup's hold keeps the data of what is deleted or re-encoded during it.
const gcGrace = time.Second

// trial is a cluster of three nodes with four drives each, its client and its backup directory.
type trial struct {
	*client
	faults *rand.Rand
	dir    string
}

func eachSeed(t *testing.T, run func(x *trial, seed uint64)) {
	t.Helper()
	first := testrand.Seed(t)
	for seed := first; seed < first+*seeds; seed++ {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			s := startSite(t, shape{3, 4}, "PARTSTORE_SCHEME=4+2", "PARTSTORE_HEAL_INTERVAL=1s",
				"PARTSTORE_GC_GRACE="+gcGrace.String(), "PARTSTORE_GC_INTERVAL=1s")
			x := &trial{newClient(s, seed), rand.New(rand.NewPCG(seed, 2)), filepath.Join(t.TempDir(), "backup")}
			x.change(100)
			if len(x.uncertain) > 0 {
				t.Fatal("a request to the healthy cluster failed")
			}
			run(x, seed)
		})
	}
}

// pausedAt starts partctl, and stops its process soon after it has reported a stage.
func (s *site) pausedAt(stage string, after time.Duration, args ...string) *testprocess.Process {
	p := testprocess.Spawn(s.T, s.command(args...), testprocess.Options{})
	for p.Running() && !strings.Contains(p.Output(), stage) {
		time.Sleep(time.Millisecond)
	}
	if !strings.Contains(p.Output(), stage) {
		s.T.Fatalf("partctl %v did not report %q", args, stage)
	}
	time.Sleep(after)
	p.Signal(syscall.SIGSTOP)
	return p
}

func (x *trial) upTo(d time.Duration) time.Duration { return time.Duration(x.faults.Int64N(int64(d))) }

func (x *trial) kill(node int) {
	x.T.Logf("killing node %d", node)
	x.avoid(node)
	x.Must(x.Kill(node))
}

func (x *trial) restartLeader() {
	var leader int
	status := x.AwaitStatus(1, "there is a leader", func(s admin.Status) bool { return s.Leader != nil })
	_, err := fmt.Sscanf(status.Leader.Name, "node%d", &leader)
	x.Must(err)
	x.kill(leader)
	time.Sleep(x.upTo(2 * time.Second))
	x.Must(x.Start(leader))
	x.AwaitReady()
}

// backUpUnderFaults makes a backup, kills a second, and disturbs a third. It returns the ledger's positions between
// which that one's instant must lie.
func (x *trial) backUpUnderFaults() (first, last int) {
	const copying = "Copying and verifying data"
	defer x.keepChanging()()
	x.partctl(0, nil, "backup", "create", x.dir, "--keep", "1")
	x.change(50)
	if x.faults.IntN(2) == 0 { // not always, because its hold would hide a fault of the next one's
		x.pausedAt(copying, x.upTo(100*time.Millisecond), "backup", "create", x.dir).Stop(syscall.SIGKILL)
	}
	x.change(50)

	first = x.position()
	backup := x.pausedAt(copying, 0, "backup", "create", x.dir)
	last = x.position()
	x.partctl(0, nil, "scheme", "set", "2+1", "--force", "--yes")
	x.change(50)
	x.restartLeader()
	time.Sleep(3 * gcGrace)
	x.partctl(0, nil, "wait", "--for", "healthy")

	victim := 1 + x.faults.IntN(x.Nodes())
	x.avoid(victim)
	backup.Signal(syscall.SIGCONT)
	time.Sleep(x.upTo(50 * time.Millisecond))
	x.kill(victim)
	if victim != 1 { // partctl can reach only node 1
		backup.Wait()
	}
	x.Must(x.Start(victim))
	if status := backup.Wait(); status != 0 {
		x.T.Fatalf("the backup ended with status %d", status)
	}
	x.AwaitReady()
	return first, last
}

func TestALostClusterIsRestoredToAnotherShape(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	eachSeed(t, func(x *trial, seed uint64) {
		var key struct{ ID, Secret string }
		x.partctl(0, &key, "key", "create", "--bucket", "plain")
		first, last := x.backUpUnderFaults()
		x.checkLastBackup()
		x.destroy()
		x.partctl(0, nil, "backup", "verify", x.dir)

		shapes := []shape{{1, 1}, {6, 1}, {2, 2}, {1, 4}, {3, 4}}
		restored := x.restoreMetadata(x.dir, shapes[seed%uint64(len(shapes))])
		restored.checkAwaitsData()
		restored.pausedAt("Restoring data", x.upTo(300*time.Millisecond), "backup", "repair", x.dir).Stop(syscall.SIGKILL)
		restored.observe() // fails for anything but 200 and 503
		restored.partctl(0, nil, "backup", "repair", x.dir)
		restored.partctl(0, nil, "registry", "release")
		restored.partctl(0, nil, "wait", "--for", "healthy")

		want, err := x.instantOf(restored.observe(), first, last)
		restored.Must(err)
		restored.checkOpenUploads(want, want.sorted(func(it item) bool { return it.part > 0 && !x.uncertain[it.path] }))
		_, err = restored.S3(restored.Nodes()).As(key.ID, key.Secret).OK(x.T.Context(), http.MethodPut, "/plain/new", "text")
		restored.Must(err, "use an access key of the lost cluster")
		restored.partctl(0, nil, "backup", "create", x.dir)
	})
}

// checkAwaitsData checks a restored cluster that has no object data yet.
func (s *site) checkAwaitsData() {
	for it, got := range s.observe() {
		if got.body != "" {
			s.T.Errorf("%+v has data before it was restored", it)
		}
	}
	status, err := s.Status(s.Nodes())
	s.Must(err)
	if status.Health != admin.HealthUnavailable || !reports(status, admin.ReasonRestoreUnfinished) || reports(status, admin.ReasonObjectsLost) {
		s.T.Errorf("health before the data is restored: %s", s.Describe())
	}
}

// checkLastBackup compares the directory with what a node reports that has not served the backup.
func (x *trial) checkLastBackup() {
	var backups []struct {
		Number  int
		Created time.Time
	}
	x.partctl(0, &backups, "backup", "list", x.dir)
	newest := backups[len(backups)-1]
	health, _ := x.command("health", "--admin", x.AdminURL(2)).Output() // it may be degraded
	if want := fmt.Sprintf(" ago (backup %d in %s)", newest.Number, x.dir); !strings.Contains(string(health), want) {
		x.T.Errorf("health lacks %q:\n%s", want, health)
	}
	metrics, err := testnodes.S3{URL: x.AdminURL(2)}.OK(x.T.Context(), http.MethodGet, "/metrics", "", "Authorization", "Bearer "+x.AdminToken)
	x.Must(err)
	want := fmt.Sprintf("partstore_last_complete_backup_timestamp_seconds %g\n", float64(newest.Created.Unix()))
	if !strings.Contains(metrics.Body, want) {
		x.T.Errorf("the metrics lack %q", want)
	}
}
