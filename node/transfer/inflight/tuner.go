package inflight

import "time"

const (
	// requestCost is how many bytes one request counts as in the throughput.
	requestCost = 64 << 10
	// gain is by how much twice as many transfers must raise the throughput to be worth their load.
	gain = 1.2
	// maxMisses is how many samples a larger limit gets to show that gain. One may include a pause, or the
	// cost of opening connections.
	maxMisses = 3
	// restSamples is how many samples pass between two trials.
	restSamples = 8
	// fullShare is how much of the limit must be in use on average for a sample to say anything about it.
	fullShare = 0.7

	// A sample lasts for sampleRounds responses to each transfer, within these limits.
	sampleRounds         = 4
	minSample, maxSample = 250 * time.Millisecond, 5 * time.Second
)

// tuner finds the limit by trial. It doubles or halves the limit, and compares the throughput before and
// after. It goes on in that direction while the trials succeed, and then rests and tries the other one.
type tuner struct {
	limit int
	grow  bool // the direction of the current or the next trial
	rest  int  // samples until the next trial

	former     int     // the limit before the current trial; 0 if there is none
	throughput float64 // at that limit
	misses     int     // samples of the current trial that gained too little

	running int
	changed time.Time // when running last did
	sample  sample
}

// sample is a period with one limit.
type sample struct {
	began     time.Time
	settling  bool // it follows a change, so new connections and their buffers would distort it
	responses int
	bytes     int64
	busy      float64 // the seconds of all transfers
}

func newTuner(now time.Time) tuner {
	return tuner{limit: Min, grow: true, changed: now, sample: sample{began: now, settling: true}}
}

func (t *tuner) setRunning(n int, now time.Time) {
	t.sample.busy += float64(t.running) * now.Sub(t.changed).Seconds()
	t.running, t.changed = n, now
}

// count adds work to the sample, and ends that if it is long enough.
func (t *tuner) count(responses, bytes int, now time.Time) {
	s := &t.sample
	s.responses, s.bytes = s.responses+responses, s.bytes+int64(bytes)
	elapsed := now.Sub(s.began)
	enough := s.responses >= sampleRounds*t.limit && elapsed >= minSample || s.settling && s.responses >= t.limit
	if !enough && elapsed < maxSample {
		return
	}
	t.setRunning(t.running, now)
	limit, share := t.limit, s.busy/elapsed.Seconds()/float64(t.limit)
	shrinking := t.former > t.limit && t.running > t.limit+Min // long transfers have yet to end
	if !s.settling && !shrinking && share >= fullShare {
		t.decide(float64(s.bytes+int64(s.responses)*requestCost) / elapsed.Seconds())
	}
	t.sample = sample{began: now, settling: t.limit != limit || shrinking}
}

func (t *tuner) decide(throughput float64) {
	failed := t.former != 0 && (t.grow && throughput < gain*t.throughput || !t.grow && gain*throughput < t.throughput)
	next := t.limit / 2
	if t.grow {
		next = t.limit * 2
	}
	switch {
	case failed && t.grow && t.misses+1 < maxMisses:
		t.misses++
	case failed:
		t.restAt(t.former, !t.grow)
	case t.rest > 0:
		t.rest--
	case next < Min || next > Max:
		t.restAt(t.limit, !t.grow)
	default:
		t.former, t.throughput, t.limit, t.misses = t.limit, throughput, next, 0
	}
}

func (t *tuner) restAt(limit int, grow bool) {
	t.limit, t.grow, t.rest, t.former = limit, grow, restSamples, 0
}

// backOff halves the limit, unless an earlier reduction has yet to take effect.
func (t *tuner) backOff(now time.Time) {
	if t.running > t.limit+Min {
		return
	}
	t.restAt(max(t.limit/2, Min), true)
	t.setRunning(t.running, now)
	t.sample = sample{began: now, settling: true}
}
