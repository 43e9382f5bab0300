package chunkstore

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// DriveType says how a drive is accessed.
type DriveType string

// The drive types. An empty DriveType means DriveAuto.
const (
	DriveAuto DriveType = "auto" // chosen by measuring how long syncs take
	DriveSSD  DriveType = "ssd"  // concurrent writes, and no waiting for a shared sync
	DriveHDD  DriveType = "hdd"  // long writes and reads, one at a time
)

// Valid reports whether t is a known type.
func (t DriveType) Valid() bool { return t == "" || t == DriveAuto || t == DriveSSD || t == DriveHDD }

const (
	// A drive that was slow when it was opened is classified again each time that reviewTime has passed and at
	// least reviewSyncs syncs have been measured.
	reviewTime, reviewSyncs = 30 * time.Second, 16

	// diskUnitTime is how long a fast spinning drive takes to write a 4 KiB unit, at 250 MB/s.
	diskUnitTime = 16 * time.Microsecond
	// If a write of at least rateUnits is measured to be faster than that, the measured rate is used as the
	// estimate for rateLifetime.
	rateLifetime = time.Minute
	rateUnits    = 4 << 20 / unitSize
)

// medium classifies a drive as fast or slow, and estimates its write rate. It affects only performance, never
// correctness. See "Slow drives" in DESIGN.md.
type medium struct {
	current atomic.Uint32 // a vfs.Medium

	mu sync.Mutex
	// the measurement when the drive was opened; Fast if the type is configured, which disables reclassification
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

// noteSync records the duration of a sync, and reports whether the drive's classification has changed. A drive
// becomes fast if most of its syncs are fast. It becomes slow again only if none are fast, because a busy SSD has
// many slow syncs too.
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

// noteDurable records that writing and syncing units took the given time. This is a lower bound on the drive's
// speed, so it can only raise the estimated rate.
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
