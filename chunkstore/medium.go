package chunkstore

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// DriveType says how a drive is accessed.
type DriveType string

// The drive types. The empty one is DriveAuto.
const (
	DriveAuto DriveType = "auto" // by measurement
	DriveSSD  DriveType = "ssd"  // concurrent writes, and no waiting for a shared sync
	DriveHDD  DriveType = "hdd"  // long writes and reads, one at a time
)

// Valid reports whether t is a known type.
func (t DriveType) Valid() bool { return t == "" || t == DriveAuto || t == DriveSSD || t == DriveHDD }

const (
	// A drive that was slow when it opened is classified again after so much time and so many syncs.
	reviewTime, reviewSyncs = 30 * time.Second, 16

	// diskUnitTime is how long a fast spinning drive takes to write a unit, at 250 MB/s.
	diskUnitTime = 16 * time.Microsecond
	// A higher rate counts for rateLifetime, if it was measured with at least rateUnits.
	rateLifetime = time.Minute
	rateUnits    = 4 << 20 / unitSize
)

// medium is what a Disk knows about the speed of its drive. It affects only speed.
type medium struct {
	current atomic.Uint32 // a vfs.Medium

	mu          sync.Mutex
	measured    vfs.Medium // when the drive opened; Fast if the type is configured
	since       time.Time
	syncs, fast int
	best        time.Duration // for a unit
	bestUntil   time.Time
}

func (m *medium) get() vfs.Medium { return vfs.Medium(m.current.Load()) }

// open takes the configured type, and the measurement of a drive that is being opened.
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

// noteSync reports whether the classification has changed. A drive becomes fast if most of its syncs
// are, and slow again only if none is, because a busy SSD has many slow ones.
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

// noteDurable takes the time from the first write of some units to the end of their sync. The drive is
// at least that fast.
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
