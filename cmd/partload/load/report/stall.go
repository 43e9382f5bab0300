package report

import "time"

// quickBytes is the size below which a request is expected to take no seconds.
const quickBytes = 16 << 20

// stallWatch measures the time in which a request of one kind waited, and none of that kind succeeded.
type stallWatch struct {
	succeeded time.Time // the last time
	from, to  time.Time // the latest second or more without a success
	longest   time.Duration
}

// note looks at a request that has ended. The one that has waited longest need not be the first to end.
func (w *stallWatch) note(s Sample, now time.Time) {
	if now.Sub(w.succeeded) >= time.Second {
		w.from, w.to = w.succeeded, now
	}
	if s.Bytes < quickBytes && !w.to.IsZero() {
		w.longest = max(w.longest, min(w.to.Sub(s.Began), w.to.Sub(w.from)))
	}
	if s.Error == "" {
		w.succeeded = now
	}
}
