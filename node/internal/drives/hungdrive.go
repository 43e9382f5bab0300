package drives

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/probe"
)

// Timeouts for detecting a hung drive, which blocks I/O instead of returning an error.
const (
	// how long a write waits for a drive that completed an fsync in the last minute, and so has not spun down
	awakeTimeout   = 5 * time.Second
	spinUpTimeout  = 20 * time.Second // how long a write waits for a drive that may have spun down
	OfflineTimeout = 30 * time.Second // how long the check in Drive.absence may block before the drive is reported offline
)

// driveProbes holds the state for detecting that a drive hangs. A probe.Probe runs one kind of call on the drive
// in a background goroutine, and waits only briefly for the result. If the call has not finished by then, the
// probe returns probe.ErrPending. Status requests, metrics and readiness checks therefore do not block on the
// drive.
type driveProbes struct {
	space           probe.Probe[chunkstore.Space]
	volume          volumeProbe
	missing         probe.Probe[struct{}]
	identity, trial probe.Probe[struct{}]
	synced          atomic.Pointer[time.Time] // when the last fsync finished; nil before the first
	hungAt          atomic.Pointer[time.Time] // when the drive was last found to hang; nil if never
}

// LastSpace is like Space, but returns the previous result if the drive is slow to respond.
func (d *Drive) LastSpace() (chunkstore.Space, error) {
	space, err := d.probes.space.Start(d.Space).Result()
	if errors.Is(err, probe.ErrPending) && space.CapacityBytes > 0 {
		return space, nil
	}
	return space, err
}

// absence checks that the drive is still present, and returns nil if it is. If the drive has been unmounted or
// swapped, or cannot be read, absence returns an error that says so. It returns probe.ErrPending if the check has
// been blocked for longer than OfflineTimeout.
func (d *Drive) absence() error {
	call := d.probes.missing.Start(func() (struct{}, error) { d.checkPresence(); return struct{}{}, nil })
	_, err := call.Result()
	if why := d.gone.Load(); why != nil {
		err = *why
	} else if call.Age() <= OfflineTimeout {
		err = nil
	}
	if err == nil {
		d.absentSince.Store(nil)
	} else {
		d.absentSince.CompareAndSwap(nil, new(time.Now()))
	}
	return err
}

// absentFor returns how long the method Drive.absence has been returning an error, or 0 if that method last
// returned nil.
func (d *Drive) absentFor() time.Duration {
	if since := d.absentSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// canSpare reports whether this node has enough other writable drives to accept uploads without the drive id. It
// returns false if the erasure coding scheme has no parity.
func (dm *Manager) canSpare(id layout.StoreID) bool {
	view, others := dm.open.View.Current(), 0
	for _, d := range dm.List() {
		if d.ID() != id && view.Writable(d.ID()) {
			others++
		}
	}
	t, _ := dm.open.Registry.LocalTopology()
	return t.Scheme().Parity > 0 && others >= t.Scheme().FewestStores()
}

// MirrorStalled is called when the registry has timed out writing to its mirror (a second copy of its data) in
// dir. If the node can spare the drive that holds dir (see canSpare), new uploads avoid that drive, so that they
// do not block on it as the registry did.
func (dm *Manager) MirrorStalled(dir string, err error) {
	for _, d := range dm.List() {
		if d.MirrorDir() == dir && dm.canSpare(d.ID()) {
			dm.avoidHung(d, err)
		}
	}
}

// AbandonIfHung reports whether an upload should abandon a chunk write to the drive id. The argument `since` is
// the time since which the write has made no progress. The result is false unless the drive belongs to this node.
// It is true in two cases:
//
//   - The drive has already been marked as hung (see avoidHung) at a time after `since`.
//   - The write has timed out, and the node's other drives are enough for uploads (see canSpare).
//
// In the second case, AbandonIfHung marks the drive as hung, so that new uploads avoid it. If the drive holds the
// registry's mirror, the registry also stops waiting for writes to that mirror.
func (dm *Manager) AbandonIfHung(id layout.StoreID, since time.Time) bool {
	d, ours := dm.Get(id)
	if !ours {
		return false
	}
	timeout := spinUpTimeout
	if synced := d.probes.synced.Load(); synced != nil && since.Sub(*synced) < time.Minute {
		// each fsync that completes during the wait restarts the timeout, because it shows that the drive is busy,
		// not hung
		timeout = awakeTimeout + max(0, synced.Sub(since))
	}
	if at := d.probes.hungAt.Load(); at != nil && at.After(since) {
		return true
	}
	if time.Since(since) < timeout || !dm.canSpare(id) {
		return false
	}
	dm.open.Registry.AbandonMirror(d.MirrorDir())
	dm.avoidHung(d, probe.ErrPending)
	return true
}

// avoidHung marks a drive as hung and excludes it from new uploads. It refreshes the View (the node's snapshot of
// which drives are writable) before it returns, because the abandoned writes immediately choose new drives from
// that View.
func (dm *Manager) avoidHung(d *Drive, err error) {
	dm.open.View.Avoid.Add(d.ID(), err)
	dm.open.View.Refresh()
	d.probes.hungAt.Store(new(time.Now()))
}
