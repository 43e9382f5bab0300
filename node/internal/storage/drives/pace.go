package drives

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/internal/cluster/view"
)

// This file decides from a drive's I/O whether the drive is slow or stalled. DESIGN.md has the reasons.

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

	// maxStalledAfter limits the extra time that a drive with long calls gets before it counts as stalled.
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

// isPoor reports whether at least half of the calls were long, and the amount of work does not explain that.
func isPoor(a vfs.Activity) bool {
	needed := time.Duration(a.Calls)*poorCallTime + time.Duration(float64(a.Bytes)/poorRate*float64(time.Second))
	return a.Long > 0 && 2*a.Long >= a.Calls && a.Busy > needed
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

// isOutlier reports whether the median of others is normal, and latency is far above it.
func isOutlier(latency time.Duration, others []time.Duration) bool {
	if len(others) == 0 {
		return false
	}
	median := slices.Sorted(slices.Values(others))[len(others)/2]
	return median < vfs.LongCall && latency >= slowFactor*median
}

// reportedSlow reports whether the drive has been slow for long enough to tell the operator.
func (p *pace) reportedSlow() bool { return p.slowFor >= reportSlowAfter && !p.hung() }

// stalled reports whether uploads should continue without the drive.
func (p *pace) stalled() bool {
	return p.stuckFor >= min(max(view.StalledAfter, slowFactor*p.latency), maxStalledAfter)
}

// stalledAwake reports whether the drive is stalled, and a spin-up cannot explain that.
func (p *pace) stalledAwake() bool {
	return p.stalled() && (p.awakeFor > 0 || p.stuckFor >= spinUpTimeout)
}

// hung reports whether the drive is offline because its I/O makes no progress.
func (p *pace) hung() bool { return p.stuckFor >= OfflineTimeout }
