package drives

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/cluster/view"
)

// This file decides from a drive's I/O whether the drive is busy, slow or stalled. DESIGN.md has the reasons.

const (
	// A poor but working disk needs at most poorCallTime for each call, and transfers poorRate bytes per second.
	poorCallTime = 30 * time.Millisecond
	poorRate     = 50 << 20

	// sampleCalls is the number of calls that are evaluated together, as one sample.
	sampleCalls = 4
	// suspectSamples is how many consecutive samples must be poor. A single pause, such as a spin-up, spoils one.
	suspectSamples = 3
	// slowFactor is how many times longer than those of a typical drive the calls of a slow drive take.
	slowFactor = 4
	// reportSlowAfter is how long a drive must be slow before health names it.
	reportSlowAfter = 10 * time.Second

	// maxStalledAfter limits the extra time that a drive with long calls or a large backlog gets before it counts as stalled.
	maxStalledAfter = 10 * time.Second
)

// pace is what is known about the speed of a drive. Its durations advance by checkInterval at each check, and not
// by the clock, so that a pause of this process is not blamed on the drive.
type pace struct {
	sample      vfs.Activity  // the calls that have not been evaluated yet
	latency     time.Duration // time per call in the last sample, without waiting for other calls; 0 before the first
	poorSamples int           // consecutive samples in which the drive did worse than a poor disk
	slowFor     time.Duration // how long the drive has been slow; 0 if it is not
	stuckFor    time.Duration // how long a call has been running without a sign of progress
	awakeFor    time.Duration // how much longer the drive is assumed not to have spun down
	busyFor     time.Duration // how much longer load is assumed to explain the drive's delays
	syncedFor   time.Duration // how much longer its last sync shows that the drive stores data
	backlog     int64         // bytes that its running calls have to store
	retired     bool          // the cluster no longer needs the drive; see Manager.retired
}

// update adds the activity since the previous check. tested says that a trial write has ended in that time.
func (p *pace) update(a vfs.Activity, tested bool) {
	// Short calls prove nothing, because caches keep serving them while the device hangs.
	if a.Stuck && a.Syncs+a.Long == 0 {
		p.stuckFor += checkInterval
	} else {
		p.stuckFor = 0
	}
	if a.Syncs > 0 {
		p.awakeFor = time.Minute
	} else if p.stuckFor == 0 {
		p.awakeFor = max(0, p.awakeFor-checkInterval)
	}

	p.updateLoad(a)

	p.sample.Add(a)
	// A slow drive gets few writes, so only a sample with a trial write shows how it would cope with uploads.
	complete := tested || p.slowFor == 0 && p.sample.Calls >= sampleCalls
	if !complete {
		return
	}
	p.latency = min(p.sample.Took, p.sample.Busy) / time.Duration(max(1, p.sample.Calls))
	if isPoor(p.sample) {
		p.poorSamples++
	} else {
		p.poorSamples = 0
	}
	p.sample = vfs.Activity{}
}

// updateLoad looks for signs that the drive is working through a queue.
func (p *pace) updateLoad(a vfs.Activity) {
	p.syncedFor = max(0, p.syncedFor-checkInterval)
	if a.Syncs > 0 {
		p.syncedFor = view.StalledAfter
	}
	// A drive that is faulty rather than busy is also occupied all the time, but gets little done.
	productive := a.Busy <= 2*poorTime(a.Calls, a.Bytes+p.backlog)
	switch {
	case isSaturated(a) && (productive || p.busy() || p.suspect()):
		p.busyFor = view.StalledAfter
	case !a.Stuck: // a long call ends the state only if it makes the drive stalled
		p.busyFor = max(0, p.busyFor-checkInterval)
	}
	if p.stuckFor == 0 { // calls that pile up behind a stuck one do not explain it
		p.backlog = a.Backlog
	}
}

// isSaturated reports whether the drive was occupied for most of an interval, and finished calls that were long enough
// to delay a request. An SSD that keeps up with its load is occupied too, but its calls are short.
func isSaturated(a vfs.Activity) bool {
	return a.Busy >= checkInterval/2 && (a.Long > 0 || a.Took > time.Duration(a.Calls)*poorCallTime/2)
}

// poorTime returns how long a poor disk needs for an amount of work.
func poorTime(calls int, bytes int64) time.Duration {
	return time.Duration(calls)*poorCallTime + time.Duration(float64(bytes)/poorRate*float64(time.Second))
}

// isPoor reports whether at least half of the calls were long, and the amount of work does not explain that.
func isPoor(a vfs.Activity) bool {
	return a.Long > 0 && 2*a.Long >= a.Calls && a.Busy > poorTime(a.Calls, a.Bytes)
}

// suspect reports whether the drive is slow, unless other drives are no faster.
func (p *pace) suspect() bool { return p.poorSamples >= suspectSamples }

// compare decides whether the drive is slow, given the latencies of other drives of the cluster.
func (p *pace) compare(others []time.Duration) {
	if p.suspect() && isOutlier(p.latency, others) {
		p.slowFor += checkInterval
	} else {
		p.slowFor = 0
	}
}

// isOutlier reports whether latency is far above the median of others. Drives whose calls are all long differ more.
func isOutlier(latency time.Duration, others []time.Duration) bool {
	if len(others) == 0 {
		return false
	}
	median := slices.Sorted(slices.Values(others))[len(others)/2]
	if median >= vfs.LongCall {
		return latency >= slowFactor*slowFactor*median
	}
	return latency >= slowFactor*median
}

// slowInUse reports whether the drive is slow and the cluster still uses it. A retired drive is not tested or reported.
// It stays slow, so that it is still avoided if it is marked in again.
func (p *pace) slowInUse() bool { return p.slowFor > 0 && !p.retired }

// reportedSlow reports whether the drive has been slow for long enough to tell the operator.
func (p *pace) reportedSlow() bool { return p.slowInUse() && p.slowFor >= reportSlowAfter && !p.hung() }

// busy reports whether the drive is saturated, but completes I/O and is not much slower than the others.
func (p *pace) busy() bool { return p.busyFor > 0 && p.slowFor == 0 && !p.stalled() }

// working reports whether recent I/O shows that a write which has not finished yet is merely waiting for its turn.
func (p *pace) working() bool { return p.busy() || p.syncedFor > 0 && p.stuckFor == 0 }

// stalled reports whether uploads should continue without the drive.
func (p *pace) stalled() bool {
	return p.stuckFor >= min(max(view.StalledAfter, slowFactor*p.latency, slowFactor*poorTime(0, p.backlog)), maxStalledAfter)
}

// stalledAwake reports whether the drive is stalled, and a spin-up cannot explain that.
func (p *pace) stalledAwake() bool {
	return p.stalled() && (p.awakeFor > 0 || p.stuckFor >= spinUpTimeout)
}

// hung reports whether the drive is offline because its I/O makes no progress.
func (p *pace) hung() bool { return p.stuckFor >= OfflineTimeout }
