package drives

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
)

// verdicts says which states a drive has been in.
type verdicts struct{ slow, stalled, hung bool }

// modelDrive is a device that serves one call at a time, with its load.
type modelDrive struct {
	perCall          time.Duration
	pause            time.Duration // extra time of the first call
	writers, readers int
	others           time.Duration // latency of the cluster's other drives
}

// watch runs the load for a minute of virtual time. A cached stat succeeds every second, whatever the device does.
func (m modelDrive) watch(t *testing.T) (seen verdicts) {
	ctx, cancel := context.WithCancel(t.Context())
	device := make(chan time.Duration, 1)
	device <- m.pause
	fs := vfs.NewRevocable(&vfs.Fault{FS: vfs.NewMem(), Before: func(op vfs.Op) error {
		if op.Kind == vfs.OpRead || op.Kind == vfs.OpWrite || op.Kind == vfs.OpSync {
			tick.Sleep(ctx, m.perCall+<-device)
			device <- 0
		}
		return nil
	}})
	f, err := fs.Create("/segment", vfs.Buffered)
	if err != nil {
		t.Fatal(err)
	}
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	for i := range m.writers + m.readers {
		load.Go(func() {
			for buf := make([]byte, 4096); ctx.Err() == nil; {
				if i < m.writers {
					f.WriteAt(buf, 0)
					f.Sync()
				} else {
					f.ReadAt(buf, 0)
				}
			}
		})
	}
	var p pace
	for range 60 {
		fs.Stat("/segment")
		time.Sleep(checkInterval)
		p.update(fs.TakeActivity(), false)
		p.compare([]time.Duration{m.others, m.others})
		seen = verdicts{seen.slow || p.slowFor > 0, seen.stalled || p.stalled(), seen.hung || p.hung()}
	}
	return seen
}

func TestOnlyFaultyDrivesAreSlowOrHung(t *testing.T) {
	const ssd, disk, faulty = time.Millisecond, 15 * time.Millisecond, 200 * time.Millisecond
	for name, tc := range map[string]struct {
		drive modelDrive
		want  verdicts
	}{
		"idle":                      {modelDrive{perCall: disk, others: ssd}, verdicts{}},
		"a disk beside SSDs":        {modelDrive{perCall: disk, writers: 1, others: ssd}, verdicts{}},
		"a disk being rebuilt":      {modelDrive{perCall: disk, writers: 32, others: ssd}, verdicts{}},
		"a disk being scrubbed":     {modelDrive{perCall: disk, writers: 1, readers: 16, others: ssd}, verdicts{}},
		"a disk with 1,000 clients": {modelDrive{perCall: disk, writers: 100, readers: 900, others: ssd}, verdicts{}},
		"slow everywhere":           {modelDrive{perCall: faulty, writers: 2, others: faulty}, verdicts{}},
		"unevenly slow everywhere":  {modelDrive{perCall: 5 * faulty, writers: 2, others: faulty}, verdicts{}},
		"spinning up":               {modelDrive{perCall: disk, pause: 20 * time.Second, writers: 8, others: ssd}, verdicts{stalled: true}},
		"slow":                      {modelDrive{perCall: faulty, writers: 1, others: disk}, verdicts{slow: true}},
		"slow with a queue":         {modelDrive{perCall: faulty, writers: 40, others: disk}, verdicts{slow: true}},
		"hung":                      {modelDrive{perCall: disk, pause: time.Hour, writers: 1, others: disk}, verdicts{stalled: true, hung: true}},
		"hung while reading":        {modelDrive{perCall: disk, pause: time.Hour, readers: 1, others: disk}, verdicts{stalled: true, hung: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := tc.drive.watch(t); got != tc.want {
					t.Errorf("got %+v, want %+v", got, tc.want)
				}
			})
		})
	}
}

func TestOnlyATrialWriteEndsSlowness(t *testing.T) {
	p := pace{poorSamples: suspectSamples, latency: time.Second, slowFor: time.Minute}
	for _, tested := range []bool{false, true} {
		p.update(vfs.Activity{Calls: 10, Syncs: 10, Took: time.Millisecond, Busy: time.Millisecond}, tested)
		p.compare([]time.Duration{time.Millisecond})
		if p.reportedSlow() == tested {
			t.Errorf("slow = %t after fast calls, with a trial: %t", p.reportedSlow(), tested)
		}
	}
}

func TestADriveIsBusyOnlyWhileItWorksThroughAQueue(t *testing.T) {
	const second = time.Second
	var (
		idle      = vfs.Activity{}
		ssd       = vfs.Activity{Calls: 900, Syncs: 900, Took: 2 * second, Busy: second, Bytes: 1 << 30}
		saturated = vfs.Activity{Calls: 40, Long: 40, Took: 8 * second, Busy: second, Bytes: 20 << 20}
		faulty    = vfs.Activity{Calls: 4, Long: 4, Took: second, Busy: second, Bytes: 1 << 20}
		stuck     = vfs.Activity{Busy: second, Stuck: true, Backlog: 2 << 20}
		cached    = vfs.Activity{Calls: 40, Long: 40, Took: 8 * second, Busy: second, Bytes: 20 << 20, Backlog: 100 << 20}
		flushing  = vfs.Activity{Busy: second, Stuck: true, Backlog: 100 << 20}
	)
	for name, tc := range map[string]struct {
		seconds       []vfs.Activity
		busy, working bool
	}{
		"an SSD that keeps up":  {[]vfs.Activity{ssd}, false, true},
		"an SSD that hangs":     {[]vfs.Activity{ssd, stuck}, false, false},
		"saturated":             {[]vfs.Activity{saturated}, true, true},
		"the load has ended":    {[]vfs.Activity{ssd, saturated, idle, idle, idle}, false, false},
		"faulty":                {[]vfs.Activity{faulty}, false, false},
		"briefly slower":        {[]vfs.Activity{saturated, faulty, faulty}, true, true},
		"lastingly slower":      {[]vfs.Activity{saturated, faulty, faulty, faulty}, false, false},
		"hangs under load":      {[]vfs.Activity{saturated, stuck, stuck, stuck}, false, false},
		"syncs a large backlog": {[]vfs.Activity{cached, flushing, flushing, flushing, flushing}, true, true},
		"writes pile up":        {[]vfs.Activity{saturated, stuck, flushing, flushing}, false, false},
	} {
		var p pace
		for _, a := range tc.seconds {
			p.update(a, false)
			p.compare([]time.Duration{25 * time.Millisecond})
		}
		if p.busy() != tc.busy || p.working() != tc.working {
			t.Errorf("%s: busy = %t and working = %t, want %t and %t", name, p.busy(), p.working(), tc.busy, tc.working)
		}
	}
}

func TestAFailingDriveStandsOutAmongSaturatedOnes(t *testing.T) {
	for latency, want := range map[time.Duration]bool{time.Second: false, 4 * time.Second: true} {
		if got := isOutlier(latency, []time.Duration{100 * time.Millisecond, 200 * time.Millisecond}); got != want {
			t.Errorf("%s per call: got %t", latency, got)
		}
	}
}

func TestRecentIODoesNotStandInForATestWriteThatFailsOrNeverEnds(t *testing.T) {
	for name, tc := range map[string]struct {
		pace         pace
		age          time.Duration
		failed, want bool
	}{
		"behind reads":        {pace{busyFor: time.Second}, time.Second, false, true},
		"only reads finish":   {pace{busyFor: time.Second}, time.Minute, false, false},
		"behind writes":       {pace{syncedFor: time.Second}, time.Minute, false, true},
		"the last one failed": {pace{syncedFor: time.Second}, time.Second, true, false},
	} {
		d := new(Drive)
		d.watch.latest.Store(&tc.pace)
		d.probes.trialFailed.Store(tc.failed)
		if got := d.trialIsOnlyQueued(tc.age); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
