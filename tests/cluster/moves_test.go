package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// smallDrives makes each drive of a node as large as size says, and counts the blocks of its files.
type smallDrives struct {
	vfs.OS
	size  int64
	taken *atomic.Int64 // by other programs
}

func (d smallDrives) Space(dir string) (vfs.Space, error) {
	// The store takes its fixed reserve, 384 MiB, from the size of the real file system.
	free := d.size - layout.FixedReserve(d.size) + 384<<20 - d.taken.Load()
	err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			if info, err := e.Info(); err == nil { // else it was just removed
				free -= info.Sys().(*syscall.Stat_t).Blocks * 512
			}
		}
		return nil
	})
	return vfs.Space{Capacity: d.size, Free: free}, err
}

// fleet is a cluster and the objects that it has acknowledged.
type fleet struct {
	*testcluster.Cluster
	objects map[string][]byte
	taken   [8]atomic.Int64 // by node
}

const fleetObject = 256 << 10

// startFleet starts three nodes with two drives each. Node i has drives of mib[i-1] MiB.
func startFleet(t *testing.T, scheme layout.Scheme, mib []int64, configure ...func(*node.Config)) *fleet {
	l := &fleet{objects: map[string][]byte{}}
	l.Cluster = startWithBucket(t, 3, scheme, append([]func(*node.Config){func(cfg *node.Config) {
		i := testcluster.Number(cfg)
		giveDrives(t, cfg, 2)
		cfg.StoreFS = smallDrives{size: mib[i-1] << 20, taken: &l.taken[i]}
		cfg.HealInterval, cfg.GCGrace, cfg.OutGrace = 300*time.Millisecond, 100*time.Millisecond, testcluster.ShortGrace
	}}, configure...)...)
	awaitHealthy(l.Cluster, 1)
	return l
}

func (l *fleet) put(through int) error {
	key, body := fmt.Sprint("key", len(l.objects)), payload(uint64(len(l.objects)), fleetObject)
	err := l.Client(through).PutObject(l.T.Context(), bucket, key, bytes.NewReader(body), fleetObject)
	if err == nil {
		l.objects[key] = body
	}
	return err
}

func (l *fleet) putMany(through, count int) {
	l.T.Helper()
	for range count {
		l.Must(l.put(through), "upload")
	}
}

// fillUp uploads until the cluster stays full.
func (l *fleet) fillUp() {
	l.T.Helper()
	l.Await("uploads are refused for lack of space", func() error {
		for {
			if err := l.put(1); err == nil {
				continue
			} else if !strings.Contains(err.Error(), fmt.Sprint(http.StatusInsufficientStorage)) {
				return err
			}
			s, err := l.Status(1)
			if err == nil && s.Usable.FreeBytes > s.Usable.CapacityBytes/50 {
				err = fmt.Errorf("status has free space: %+v", s.Usable)
			}
			return err
		}
	})
}

// checkWithout reads all objects while a node is stopped, once all their chunks are durable.
func (l *fleet) checkWithout(stopped, through int) {
	l.T.Helper()
	for key := range l.objects {
		l.Await("all chunks of "+key, func() error { return whole(l.Cluster, through, key) })
	}
	l.Must(l.Stop(stopped))
	for key, want := range l.objects {
		if got, err := read(l.T.Context(), l.Client(through), key, ""); err != nil || !bytes.Equal(got, want) {
			l.T.Fatalf("without node %d, %s has %d bytes: %v", stopped, key, len(got), err)
		}
	}
}

// drives adds up the drives of a node.
func (l *fleet) drives(through, i int) (sum admin.Store, out int) {
	for _, s := range nodeNamed(l.Cluster, through, i).Stores {
		sum.Slots, sum.Arriving, sum.Leaving, sum.Chunks = sum.Slots+s.Slots, sum.Arriving+s.Arriving, sum.Leaving+s.Leaving, sum.Chunks+s.Chunks
		if s.Duty == "out" {
			out++
		}
	}
	return sum, out
}

func (l *fleet) awaitDrives(through, i int, what string, ok func(sum admin.Store, out int) bool) {
	l.T.Helper()
	l.Await(what, func() error {
		if sum, out := l.drives(through, i); !ok(sum, out) {
			return fmt.Errorf("node %d has %d slots; %d are arriving, %d are leaving, and %d drives are out", i, sum.Slots, sum.Arriving, sum.Leaving, out)
		}
		return nil
	})
}

func (l *fleet) awaitNoMoves(through int) {
	l.T.Helper()
	l.Await("no moves are left", func() error {
		o, err := l.Admin(through).Overview(l.T.Context())
		if err == nil && slices.ContainsFunc(o.Work, func(w admin.Work) bool { return w.Kind != "narrow" }) {
			err = fmt.Errorf("%+v", o.Work)
		}
		return err
	})
}

// killLeader kills the leader and starts it again.
func (l *fleet) killLeader() {
	l.T.Helper()
	i := leader(l.Cluster)
	l.Must(errors.Join(l.Kill(i), l.Start(i)))
	l.WaitReady()
}

// A node returns while its slots are being rebuilt. It gets them back with its own chunks, and with those
// that were written meanwhile, although the leader is killed in between.
func TestAReturningNodeTakesItsSlotsBack(t *testing.T) {
	testtier.Slow(t)
	l := startFleet(t, twoPlusOne, []int64{1024, 1024, 1024})
	l.putMany(1, 40)
	awaitHealthy(l.Cluster, 1)
	had, _ := l.drives(1, 3)
	changeRepair(l.Cluster, 1, metadata.RepairPause) // so that the rebuild takes as long as on a large drive
	l.Must(l.Kill(3))
	l.awaitDrives(1, 3, "its slots are reassigned", func(d admin.Store, out int) bool { return out == 2 && d.Slots == 0 && d.Leaving == had.Slots })
	const missed = 10
	l.putMany(1, missed)

	l.Must(l.Start(3))
	l.WaitReady()
	l.awaitDrives(1, 3, "a slot returns", func(d admin.Store, _ int) bool { return d.Slots > 0 })
	l.killLeader()
	l.awaitDrives(1, 3, "all slots return", func(d admin.Store, out int) bool { return out == 0 && d.Slots == had.Slots })
	changeRepair(l.Cluster, 1, metadata.RepairResume)
	l.awaitNoMoves(1)
	healed := 0
	for i := 1; i <= 3; i++ {
		bytes, err := metric(l.Cluster, i, "partstore_heal_bytes_total")
		l.Must(err)
		healed += bytes
	}
	if want := missed * fleetObject / 2; healed != want {
		t.Errorf("%d bytes were healed; the node had missed %d", healed, want)
	}
	l.checkWithout(1, 2)
}

func TestADriveThatVanishesIsRebuiltUntilItReturns(t *testing.T) {
	testtier.Gate(t)
	l := startFleet(t, twoPlusOne, []int64{1024, 1024, 1024})
	l.putMany(1, 20)
	awaitHealthy(l.Cluster, 1)
	changeRepair(l.Cluster, 1, metadata.RepairPause)
	drive := l.Dir(3) + "-drive1"
	l.Must(os.Rename(drive, drive+"-away"))
	l.awaitDrives(1, 3, "the drive is marked out", func(d admin.Store, out int) bool { return out == 1 && d.Leaving > 0 })
	l.Must(os.Rename(drive+"-away", drive))
	l.Await("it holds its slots again", func() error {
		for _, s := range nodeNamed(l.Cluster, 1, 3).Stores {
			if s.Dir == drive && s.Duty == "in" && s.Slots > 0 && s.Leaving == 0 {
				return nil
			}
		}
		return errWait
	})
	changeRepair(l.Cluster, 1, metadata.RepairResume)
	l.awaitNoMoves(1)
	if healed, err := metric(l.Cluster, 3, "partstore_heal_bytes_total"); healed != 0 || err != nil {
		t.Errorf("%d bytes were healed although the drive had missed nothing: %v", healed, err)
	}
}

// Another program fills the drives of a new node while slots are moving to them. The moves are undone,
// also across a change of leader, and begin again once there is space.
func TestMovesThatCannotFinishAreUndone(t *testing.T) {
	testtier.Slow(t)
	l := startFleet(t, twoPlusOne, []int64{1024, 1024, 1024, 1024})
	l.putMany(1, 120)
	changeRepair(l.Cluster, 1, metadata.RepairPause)
	l.Add()
	l.awaitDrives(1, 4, "slots are arriving", func(d admin.Store, _ int) bool { return d.Arriving > 0 })
	l.putMany(1, 20)
	l.taken[4].Store(1 << 30)
	l.killLeader()
	changeRepair(l.Cluster, 1, metadata.RepairResume)
	l.awaitDrives(1, 4, "no slot is stuck", func(d admin.Store, _ int) bool { return d.Arriving+d.Leaving == 0 })
	l.awaitNoMoves(1)
	stuck, _ := l.drives(1, 4)
	l.taken[4].Store(0)
	l.awaitDrives(1, 4, "rebalancing resumes", func(d admin.Store, _ int) bool { return d.Slots > stuck.Slots+8 })
	l.awaitNoMoves(1)
	l.checkWithout(2, 1)
}

// One node is three times as large as the others. Status says what fits, the full cluster has all its
// chunks, and a new node opens it early.
func TestAFullClusterHealsAndReopens(t *testing.T) {
	testtier.Slow(t)
	l := startFleet(t, twoPlusOne, []int64{24, 24, 72, 48})
	promised := statusAt(t, l.Cluster, 1).Usable.FreeBytes
	l.fillUp()
	if fitted := int64(len(l.objects)) * fleetObject; fitted < promised*9/10 || fitted > promised*11/10 {
		t.Errorf("status promised %d bytes, and %d fitted", promised, fitted)
	}
	for key := range l.objects {
		l.Await("all chunks of "+key, func() error { return whole(l.Cluster, 1, key) })
	}

	changeRepair(l.Cluster, 1, metadata.RepairPause)
	l.Add()
	l.awaitDrives(1, 4, "the first slots are arriving", func(d admin.Store, _ int) bool { return d.Arriving > 0 })
	l.Await("uploads work while all slots are still on their way", func() error { return l.put(1) })
	if d, _ := l.drives(1, 4); d.Arriving > 12 {
		t.Errorf("%d slots are moving at once, so none ends soon", d.Arriving)
	}
	changeRepair(l.Cluster, 1, metadata.RepairResume)
	l.awaitNoMoves(1)
	l.putMany(1, 20)
	l.checkWithout(2, 1)
}

// All slots of a drive go to the other drive of its node, so that node's bandwidth decides.
func TestTheTimeOfARebuildFollowsTheBusiestNode(t *testing.T) {
	testtier.Gate(t)
	const bandwidth = 1 << 20
	l := startFleet(t, twoPlusOne, []int64{1024, 1024, 1024}, func(cfg *node.Config) { cfg.HealBandwidth = bandwidth })
	l.putMany(1, 100)
	awaitHealthy(l.Cluster, 1)
	drive := nodeNamed(l.Cluster, 1, 3).Stores[0]
	plan, err := l.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: drive.ID, Duty: "out", Version: drive.Version, DryRun: true})
	l.Must(err)
	// A copy is read and written.
	if want := int64(drive.Chunks) * fleetObject / bandwidth; plan.Seconds < want*4/5 || plan.Seconds > want*5/4 {
		t.Errorf("the plan for %d chunks takes %d s, want about %d", drive.Chunks, plan.Seconds, want)
	}
	u := statusAt(t, l.Cluster, 1).Usable
	if share := float64(u.Rebuildable.DriveBytes) / float64(u.CapacityBytes); share < 0.65 || share > 5.0/6 {
		t.Errorf("a lost drive can be rebuilt up to %.2f of the capacity; five of six drives hold at most 0.83", share)
	}
}

// The drives have enough free space in total, but not the small ones that every new group needs.
func TestAReencodingThatDoesNotFitIsRefused(t *testing.T) {
	testtier.Gate(t)
	l := startFleet(t, layout.Scheme{Data: 1, Parity: 1}, []int64{1024, 1024, 4})
	l.putMany(1, 80)
	plan, err := l.Admin(1).ChangeScheme(t.Context(), admin.SchemeChange{To: twoPlusOne, DryRun: true})
	if err != nil || !strings.Contains(plan.Problem, "can hold only") || plan.Room > plan.Free {
		t.Errorf("plan %+v, %v; want a problem with the small drives", plan, err)
	}
	if _, err := l.Admin(1).ChangeScheme(t.Context(), admin.SchemeChange{To: twoPlusOne}); err == nil || statusAt(t, l.Cluster, 1).Scheme == twoPlusOne {
		t.Errorf("the scheme was changed: %v", err)
	}
}
