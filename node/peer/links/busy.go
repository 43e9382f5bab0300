package links

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// MaxBusyWait limits how long a busy drive excuses a transfer that makes no progress itself.
const MaxBusyWait = 5 * time.Minute

// NoteBusy records which drives of a node are saturated but working, according to that node. A stream cannot see this,
// because it stands still while its data waits in the peer's buffers. The list applies until the given time.
func (m *Monitor) NoteBusy(node layout.NodeID, drives []layout.DriveID, until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(node)
	p.busy, p.busyUntil = drives, until
}

// Busy reports whether a drive's load explains its delays.
func (m *Monitor) Busy(node layout.NodeID, drive layout.DriveID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[node]
	return p != nil && p.isBusy(drive, time.Now())
}

// AnyBusy reports whether some drive of the cluster is saturated but working.
func (m *Monitor) AnyBusy() bool {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.peers {
		if len(p.busy) > 0 && p.isBusy(p.busy[0], now) {
			return true
		}
	}
	return false
}

// isBusy ignores the report of a peer that data does not reach, because reports are small enough to pass a broken link.
func (p *peer) isBusy(drive layout.DriveID, now time.Time) bool {
	return now.Before(p.busyUntil) && !p.blocked.After(p.acked) && slices.Contains(p.busy, drive)
}
