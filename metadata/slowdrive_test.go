package metadata

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/metadata/internal/journal"
)

type logOpener = func(path string, create bool) (journal.File, error)

func (d *slowDisk) slow(open logOpener) logOpener {
	return func(path string, create bool) (journal.File, error) {
		l, err := open(path, create)
		return slowLog{l, d}, err
	}
}

// slowWorld starts a simulated cluster in virtual time. The returned slowDisk sets the latency of log appends on
// all nodes.
func slowWorld(t *testing.T, nodes int) (*world, *slowDisk) {
	w, d := newWorld(t, 1, 1), &slowDisk{}
	w.tune = func(cfg *Config) { cfg.openLog, cfg.HeartbeatTimeout = d.slow(cfg.openLog), DefaultHeartbeatTimeout }
	w.form(nodes)
	t.Cleanup(func() {
		time.Sleep(time.Duration(d.takes.Swap(0)))
		w.close()
	})
	return w, d
}

// writeConcurrently runs concurrent writers. Before each write, each writer pauses for a different time of at most
// spread.
func writeConcurrently(t *testing.T, nodes []*process, writers, writes int, spread time.Duration) {
	var wg sync.WaitGroup
	for i := range writers {
		wg.Go(func() {
			for range writes {
				time.Sleep(spread * time.Duration(i+1) / time.Duration(writers))
				newUpload(t, nodes[i%len(nodes)], "b", "key")
			}
		})
	}
	wg.Wait()
}

func TestWritersShareAppendsOnASlowDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const latency, writes = 20 * time.Millisecond, 40
		w, d := slowWorld(t, 1)
		log := w.theLeader().journal.Log
		d.takes.Store(int64(latency))
		writeConcurrently(t, w.running(), 1, latencySamples, 0)
		before := log.Last()
		writeConcurrently(t, w.running(), 16, writes, 30*time.Millisecond)
		if appends := log.Last() - before; appends > writes+5 {
			t.Errorf("%d rounds of 16 writers took %d appends", writes, appends)
		}

		began := time.Now() // virtual time, which passes only while all goroutines wait
		writeConcurrently(t, w.running(), 1, writes, 0)
		if waited := time.Since(began) - writes*latency; waited > maxGather+latency {
			t.Errorf("a single writer waited %s for others", waited)
		}

		d.takes.Store(0)
		writeConcurrently(t, w.running(), 1, 1, 0)
		if wait := w.theLeader().latency.gatherTime(); wait != 0 {
			t.Errorf("batches wait %s on a fast drive", wait)
		}
	})
}

func TestSlowSyncsOnAllNodesCauseNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d := slowWorld(t, 3)
		term := w.theLeader().raft.CurrentTerm()
		d.takes.Store(int64(600 * time.Millisecond))
		writeConcurrently(t, w.running(), 12, 10, time.Second)
		leader := w.theLeader()
		for _, latency := range []time.Duration{time.Second, 2800 * time.Millisecond} { // without the earlier slow appends, the longer latency would count as a stuck disk
			d.takes.Store(int64(latency))
			writeConcurrently(t, []*process{leader}, 1, 2, 0)
		}
		if now := w.theLeader().raft.CurrentTerm(); now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

func TestLeadershipMovesBetweenBusyDrivesOnlyForALastingDifference(t *testing.T) {
	servers := make([]serverState, 2)
	for i, latency := range []time.Duration{840 * time.Millisecond, 180 * time.Millisecond} {
		servers[i].Voter, servers[i].CaughtUp, servers[i].freeSpace, servers[i].latency = true, true, spaceEnough, latency
	}
	var better betterLeader
	for check := 1; check <= busyChecks; check++ {
		if to, _ := better.choose(servers, 0); (to == 1) != (check == busyChecks) {
			t.Fatalf("check %d chose server %d", check, to)
		}
	}
}

const spinUp = 12 * time.Second

func TestASingleNodeWaitsForItsDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d := slowWorld(t, 1)
		n := w.theLeader()
		d.takes.Store(int64(spinUp))
		time.AfterFunc(spinUp-time.Second, func() { d.takes.Store(0) })
		writeConcurrently(t, w.running(), 4, 1, time.Second)

		d.takes.Store(int64(time.Minute))
		if err := n.CreateBucket(t.Context(), Bucket{Name: "late"}); !errors.Is(err, ErrUnavailable) {
			t.Errorf("CreateBucket on a stuck drive = %v, want ErrUnavailable", err)
		}
	})
}

func TestASingleNodeWaitsForItsMirror(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d, drive := newWorld(t, 1, 1), &slowDisk{}, newVirtualDisk(nil)
		w.tune = func(cfg *Config) {
			mirrorIn(cfg, "mirror")
			cfg.mirrorFS, cfg.openMirrorLog, cfg.MirrorInterval = drive.fs, d.slow(drive.openLog), time.Second
		}
		w.form(1)
		defer w.close()
		n := w.theLeader()
		w.within(time.Minute, "a mirror", n.isMirrored)
		time.Sleep(5 * time.Minute)
		d.takes.Store(int64(spinUp))
		time.AfterFunc(time.Second, func() {
			d.takes.Store(0)
			if !n.Waking() {
				t.Error("the registry does not report that it is waking")
			}
		})
		began := time.Now()
		newUpload(t, n, "b", "key")
		if took := time.Since(began); took < spinUp || !n.isMirrored() {
			t.Errorf("acknowledged after %s, without the mirror", took)
		}

		for _, want := range []time.Duration{DefaultTimeout, time.Second} { // the drive is awake now
			d.takes.Store(int64(spinUp))
			if want < DefaultTimeout {
				time.AfterFunc(want, func() { n.AbandonMirror("mirror") })
			}
			began = time.Now()
			newUpload(t, n, "b", "key")
			if took := time.Since(began); took.Round(time.Second) != want {
				t.Errorf("waited %s for a hung mirror, want %s", took, want)
			}
			time.Sleep(2 * time.Duration(d.takes.Swap(0)))
			w.within(time.Minute, "a mirror", n.isMirrored)
		}
	})
}
