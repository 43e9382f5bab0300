package feed

import (
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// outcome is how a call to a Notifier or Syncer ended.
type outcome int

const (
	delivered outcome = iota
	skipped           // no rule matched, which says nothing about the receiver
	rejected          // the receiver works, but refuses this message or key
	postponed         // a guard has stopped it
	failed
)

// backOff returns the pause after the given number of failures in a row.
func backOff(interval time.Duration, failures int) time.Duration {
	return tick.Backoff{First: interval, Max: maxBackOff * interval}.Pause(failures - 1)
}

// A lane is a queue of keys with a circuit breaker. After too many failures in a row it lets only
// single probes pass, with growing pauses, so that a dead receiver costs almost nothing.
type lane struct {
	keys     []*key
	running  int
	failures int       // calls in a row
	probes   int       // failed probes in a row
	until    time.Time // while tripped: when the next probe may start
}

func (l *lane) tripped() bool { return l.failures >= parallel }

// opens returns when the lane admits its next call.
func (l *lane) opens() time.Time {
	if !l.tripped() {
		return time.Time{}
	}
	return l.until
}

func (l *lane) reset() { l.failures, l.probes = 0, 0 }

// pause keeps a tripped lane closed for its current back-off.
func (l *lane) pause(now time.Time, interval time.Duration) {
	l.until = now.Add(backOff(interval, l.probes+1))
}

// fail counts a failed call. Calls that were already running when the lane tripped do not lengthen
// the pause.
func (l *lane) fail(probe bool, now time.Time, interval time.Duration) {
	l.failures++
	if probe {
		l.probes++
	}
	l.pause(now, interval)
}
