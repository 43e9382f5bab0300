package repair

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// timedQueue is a fakeCluster with a clock, in which a scan and a commit take time.
type timedQueue struct {
	*fakeCluster
	began        time.Time
	scan, commit time.Duration

	lock      sync.Mutex // guards the queue and the fields below
	scans     int        // checks that had to read all objects
	partReads int
	forbidden error // returned by every check

	commits, mostCommits int // current and maximum number of concurrent FreeGarbage calls
}

func (q *timedQueue) Now() layout.RegistryTime {
	return layout.RegistryTime(time.Since(q.began).Milliseconds())
}

// with calls do while the collector is locked out of the queue and the drives.
func (q *timedQueue) with(do func()) {
	q.lock.Lock()
	defer q.lock.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	do()
}

// delete adds the given number of single-part objects to the garbage queue.
func (q *timedQueue) delete(objects int) {
	q.with(func() {
		q.now = q.Now()
		for range objects {
			q.discard(1)
		}
	})
}

func (q *timedQueue) Garbage(after *metadata.Garbage, limit int) (page []metadata.Garbage, err error) {
	q.with(func() { page, err = q.fakeCluster.Garbage(after, limit) })
	return page, err
}

func (q *timedQueue) GarbageParts(g metadata.Garbage, after, limit int) (parts []metadata.Part, err error) {
	q.with(func() {
		q.partReads++
		parts, err = q.fakeCluster.GarbageParts(g, after, limit)
	})
	return parts, err
}

func (q *timedQueue) StillNamed(ctx context.Context, entries []metadata.Garbage) (named []bool, err error) {
	if len(entries) > 0 {
		time.Sleep(q.scan)
	}
	q.with(func() {
		q.scans += min(len(entries), 1)
		named, _ = q.fakeCluster.StillNamed(ctx, entries)
		err = q.forbidden
	})
	return named, err
}

func (q *timedQueue) FreeGarbage(ctx context.Context, freed []metadata.FreedGarbage) (err error) {
	q.with(func() {
		q.commits++
		q.mostCommits = max(q.mostCommits, q.commits)
	})
	time.Sleep(q.commit)
	q.with(func() {
		q.commits--
		err = q.fakeCluster.FreeGarbage(ctx, freed)
	})
	return err
}

// runCollector runs a collector with an interval of a second until the test ends.
func runCollector(t *testing.T, grace, scan, commit time.Duration) *timedQueue {
	q := &timedQueue{fakeCluster: newFakeCluster(), began: time.Now(), scan: scan, commit: commit}
	c := NewCollector(CollectorConfig{
		Queue: q, Drives: q, Leads: func() bool { return true }, Grace: grace, Interval: time.Second, CommitsAtOnce: 2,
		Logger: slog.New(slog.DiscardHandler),
	})
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(t.Context()) }) // never fails
	t.Cleanup(running.Wait)
	return q
}

// The queue stays short although the collector is busy for most of the time.
func TestTheCollectorDoesNotRestWhileGarbageIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := runCollector(t, time.Second, 2*time.Second, time.Second)
		const rate = 50
		for second := range 100 {
			q.delete(rate)
			time.Sleep(time.Second)
			q.with(func() {
				if len(q.queue) > 10*rate {
					t.Fatalf("%d entries are queued after %d s", len(q.queue), second)
				}
			})
		}
	})
}

// The collector proposes one command at a time, and more only once it is behind.
func TestTheCollectorCommitsInParallelOnlyToCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := runCollector(t, 0, 0, 400*time.Millisecond)
		for _, tc := range []struct{ entries, atOnce int }{{3 * commitParts, 1}, {batchParts + 2*commitParts, 2}} {
			q.delete(tc.entries)
			time.Sleep(time.Minute)
			q.with(func() {
				if len(q.queue) != 0 || q.mostCommits != tc.atOnce {
					t.Errorf("%+v: %d entries are left after %d commits at a time", tc, len(q.queue), q.mostCommits)
				}
			})
		}
	})
}

// One scan for references covers a whole grace period, and an idle collector does not scan. An entry that such an
// early scan found to be referenced stays in the queue.
func TestOneScanServesManySweeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := runCollector(t, time.Minute, 0, 0)
		for range 180 {
			q.delete(1)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Hour)
		q.with(func() {
			if len(q.queue) != 0 || q.scans > 4 {
				t.Errorf("%d entries are left after %d scans", len(q.queue), q.scans)
			}
		})
		q.delete(1)
		time.Sleep(30 * time.Second)
		q.delete(2)
		q.with(func() { q.named[q.queue[1].Upload] = true })
		time.Sleep(2 * time.Minute)
		q.with(func() {
			if len(q.queue) != 1 || !q.named[q.queue[0].Upload] || q.left() != 3 {
				t.Errorf("%d entries and %d chunks are left, want the referenced entry", len(q.queue), q.left())
			}
		})
	})
}

// An entry that passed an earlier check is still not freed while the registry forbids freeing.
func TestCheckedGarbageStaysWhileFreeingIsForbidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := runCollector(t, time.Minute, 0, 0)
		q.delete(1)
		time.Sleep(30 * time.Second)
		q.delete(1)
		time.Sleep(45 * time.Second)
		q.with(func() { q.forbidden = errors.New("the registry has one copy") })
		time.Sleep(time.Minute)
		q.with(func() {
			if q.left() != 3 {
				t.Errorf("%d chunks are left, want those of the second entry", q.left())
			}
		})
	})
}

// Entries that wait for an offline drive are not read by every sweep. New garbage is freed on the other drives
// meanwhile, and everything is freed as soon as the drive is back.
func TestGarbageOnAnOfflineDriveBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := runCollector(t, 0, 0, 0)
		const entries, sweeps = 200, 100
		q.with(func() { q.offline[driveID(2)] = true })
		q.delete(entries)
		time.Sleep(sweeps*time.Second + time.Second/2)
		q.delete(1)
		time.Sleep(time.Second)
		q.with(func() {
			if q.partReads > entries*sweeps/5 || q.left() != entries+1 {
				t.Errorf("%d entries were read; %d chunks are left", q.partReads, q.left())
			}
			q.offline[driveID(2)] = false
		})
		time.Sleep(time.Second)
		q.with(func() {
			if len(q.queue) != 0 || q.left() != 0 {
				t.Errorf("%d entries and %d chunks are left", len(q.queue), q.left())
			}
		})
	})
}

func (q *timedQueue) GarbageCount() (int64, error) {
	q.lock.Lock()
	defer q.lock.Unlock()
	return q.fakeCluster.GarbageCount()
}
