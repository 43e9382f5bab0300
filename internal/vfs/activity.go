package vfs

import (
	"sync"
	"time"
)

const (
	// deviceCall is the duration from which a call is assumed to have reached the device instead of a cache.
	deviceCall = 5 * time.Millisecond
	// LongCall is far more than a working drive needs for one call, unless the call waits behind others.
	LongCall = 150 * time.Millisecond
)

// Activity describes the calls to a file system during one interval.
type Activity struct {
	Calls int           // finished calls that reached the device: syncs, and calls that were too slow for a cache
	Syncs int           // how many of those were syncs
	Long  int           // how many of those took at least LongCall
	Took  time.Duration // their total duration

	Bytes int64         // bytes written, or read from the device
	Busy  time.Duration // how long at least one call was running
	Stuck bool          // a call has been running for the whole interval

	Backlog int64 // bytes that the calls which are still running have to write or sync
}

// Add extends a by the following interval.
func (a *Activity) Add(next Activity) {
	a.Calls += next.Calls
	a.Syncs += next.Syncs
	a.Long += next.Long
	a.Took += next.Took
	a.Bytes += next.Bytes
	a.Busy += next.Busy
	a.Stuck = next.Stuck
	a.Backlog = next.Backlog
}

// meter collects an Activity. The zero value is ready.
type meter struct {
	mu        sync.Mutex
	activity  Activity
	interval  uint64 // number of the current interval
	running   int
	backlog   int64
	older     int       // running calls that began in an earlier interval
	busySince time.Time // start of the time that is not yet in activity.Busy
}

// meteredCall is a running call.
type meteredCall struct {
	began    time.Time
	interval uint64
	transfer transfer
}

// transfer says what a call does, as far as a meter needs to know.
type transfer struct {
	read, written int
	sync          bool
	flushed       int64 // by a sync: the bytes written to its file since the previous one
}

func (m *meter) begin(t transfer) meteredCall {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running == 0 {
		m.busySince = now
	}
	m.running++
	m.backlog += int64(t.written) + t.flushed
	return meteredCall{began: now, interval: m.interval, transfer: t}
}

func (m *meter) end(c meteredCall) {
	t, took := c.transfer, time.Since(c.began)
	m.mu.Lock()
	defer m.mu.Unlock()
	a := &m.activity
	if c.interval != m.interval {
		m.older--
	}
	m.running--
	m.backlog -= int64(t.written) + t.flushed
	if m.running == 0 {
		a.Busy += max(0, c.began.Add(took).Sub(m.busySince))
	}
	a.Bytes += int64(t.written)
	if !t.sync && took < deviceCall {
		return
	}
	a.Calls++
	a.Took += took
	a.Bytes += int64(t.read)
	if t.sync {
		a.Syncs++
	}
	if took >= LongCall {
		a.Long++
	}
}

// take ends the current interval and returns its Activity.
func (m *meter) take() Activity {
	m.mu.Lock()
	defer m.mu.Unlock()
	a, now := m.activity, time.Now()
	if m.running > 0 {
		a.Busy += now.Sub(m.busySince)
	}
	a.Stuck = m.older > 0
	a.Backlog = m.backlog
	m.activity, m.older, m.busySince = Activity{}, m.running, now
	m.interval++
	return a
}
