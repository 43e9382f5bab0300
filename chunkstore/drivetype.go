package chunkstore

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// DriveType says whether a drive is treated as fast or slow. It selects the pattern of I/O that suits the drive.
type DriveType string

// The drive types. An empty DriveType means DriveAuto.
const (
	DriveAuto DriveType = "auto" // fast or slow, chosen by measuring how long syncs take
	DriveSSD  DriveType = "ssd"  // fast: writes run concurrently, and each sync starts without waiting for more chunks
	DriveHDD  DriveType = "hdd"  // slow: each read or write transfers more data, and they take turns, to avoid seeks
)

// Valid reports whether t is a known type.
func (t DriveType) Valid() bool { return t == "" || t == DriveAuto || t == DriveSSD || t == DriveHDD }

const (
	// A drive that was slow when it was opened is classified again periodically; this is called a review. A review
	// is due when reviewTime has passed and at least reviewSyncs syncs have been measured since the previous one.
	reviewTime, reviewSyncs = 30 * time.Second, 16

	// diskUnitTime is how long a good spinning drive takes to write a unit (4 KiB), at 250 MB/s.
	diskUnitTime = 16 * time.Microsecond
	// If a write of at least rateUnits units takes less time per unit than medium.unitTime estimates, the measured
	// time becomes the estimate. After rateLifetime, the estimate returns to diskUnitTime.
	rateLifetime = time.Minute
	rateUnits    = 4 << 20 / unitSize
)

// medium classifies a drive as fast or slow, and estimates its write rate. It affects only performance, never
// correctness. See "Slow drives" in DESIGN.md.
type medium struct {
	current atomic.Uint32 // a vfs.Medium

	mu sync.Mutex
	// measured is the classification that was measured when the drive was opened. If it is Fast, the drive is
	// never classified again. If the configured type is not DriveAuto, this field stays Fast (its zero value)
	// whatever the drive's speed, so that the configured type is never overridden.
	measured    vfs.Medium
	since       time.Time
	syncs, fast int
	best        time.Duration // the best recently measured time to write one unit; valid until bestUntil
	bestUntil   time.Time
}

func (m *medium) get() vfs.Medium { return vfs.Medium(m.current.Load()) }

// open sets the initial classification from the configured type and the measurement made while opening the drive.
func (m *medium) open(t DriveType, measured vfs.Medium) {
	switch t {
	case DriveSSD:
		measured = vfs.Fast
	case DriveHDD:
		measured = max(measured, vfs.Slow)
	default:
		m.measured, m.since = measured, time.Now()
	}
	m.current.Store(uint32(measured))
}

// noteSync records the duration of a sync, runs a review if one is due, and reports whether the drive's
// classification has changed. A drive becomes fast if most of its syncs since the last review were fast. It
// becomes slow again only if all of them were slow, because even an SSD has many slow syncs when it is busy.
func (m *medium) noteSync(took time.Duration) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.syncs++; took < vfs.SlowSync {
		m.fast++
	}
	if m.measured == vfs.Fast || m.syncs < reviewSyncs || time.Since(m.since) < reviewTime {
		return false
	}
	next := m.get()
	if 2*m.fast > m.syncs {
		next = vfs.Fast
	} else if m.fast == 0 {
		next = m.measured
	}
	m.since, m.syncs, m.fast = time.Now(), 0, 0
	return m.current.Swap(uint32(next)) != uint32(next)
}

// noteDurable records that writing and syncing the given number of units took the given time. The drive may have
// been idle for some of that time, so its real speed may be higher. The measurement is therefore used only to
// raise the estimated rate, never to lower it.
func (m *medium) noteDurable(units int64, took time.Duration) {
	if units < rateUnits || took <= 0 {
		return
	}
	if each := took / time.Duration(units); each <= m.unitTime() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.best, m.bestUntil = each, time.Now().Add(rateLifetime)
	}
}

// unitTime estimates how long a slow drive takes to write a unit.
func (m *medium) unitTime() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Now().Before(m.bestUntil) {
		return m.best
	}
	return diskUnitTime
}
