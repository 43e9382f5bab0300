package drives

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/object/erasure"
)

// Timeouts for detecting a hung drive, which blocks I/O instead of returning an error.
const (
	spinUpTimeout  = 20 * time.Second  // how long the node waits for a drive that may have spun down
	OfflineTimeout = view.OfflineAfter // how long a drive's I/O may make no progress before the drive is reported offline
)

// driveProbes holds the state for detecting that a drive hangs. A vfs.Probe runs one kind of call on the drive
// in a background goroutine, and waits only briefly for the result. If the call has not finished by then, the
// probe returns vfs.ErrPending. Status requests, metrics and readiness checks therefore do not block on the
// drive.
type driveProbes struct {
	space           vfs.Probe[chunkstore.Space]
	volume          volumeProbe
	missing         vfs.Probe[struct{}]
	identity, trial vfs.Probe[struct{}]
	trialFailed     atomic.Bool // the last trial ended with an error other than a lack of space
	paceTrial       vfs.Probe[struct{}]
	mirrorRemoval   vfs.Probe[struct{}]
	hungAt          atomic.Pointer[time.Time] // when the drive was last found to hang; nil if never
}

// LastSpace is like Space, but returns the previous result if the drive is slow to respond.
func (d *Drive) LastSpace() (chunkstore.Space, error) {
	space, err := d.probes.space.Start(d.Space).Result()
	if errors.Is(err, vfs.ErrPending) && space.CapacityBytes > 0 {
		return space, nil
	}
	return space, err
}

// absence checks that the drive is still present, and returns nil if it is. If the drive has been unmounted or
// swapped, or cannot be read, absence returns an error that says so. It returns vfs.ErrPending if the check, or the
// drive's other I/O, has been blocked for longer than OfflineTimeout.
func (d *Drive) absence() error {
	call := d.probes.missing.Start(func() (struct{}, error) { d.checkPresence(); return struct{}{}, nil })
	_, err := call.Result()
	if why := d.gone.Load(); why != nil {
		err = *why
	} else if d.pace().hung() {
		err = vfs.ErrPending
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
func (dm *Manager) canSpare(id layout.DriveID) bool {
	current, others := dm.open.View.Current(), 0
	for _, d := range dm.List() {
		if d.ID() != id && current.Writable(d.ID()) && !d.pace().stalled() {
			others++
		}
	}
	t, _ := dm.open.Registry.LocalTopology()
	return t.Scheme().Parity > 0 && others >= t.Scheme().FewestDrives()
}

// MirrorStalled is called when the registry has timed out writing to its mirror (a second copy of its data) in
// dir. New uploads then avoid the drive that holds dir, so that they do not block on it as the registry did.
func (dm *Manager) MirrorStalled(dir string, err error) {
	for _, d := range dm.List() {
		if d.MirrorDir() == dir {
			d.probes.hungAt.Store(new(time.Now()))
			dm.open.View.Avoid.Add(d.ID(), fmt.Errorf("%w: %w", erasure.ErrSlow, err))
		}
	}
}

// abandonMirror makes the registry stop waiting for its mirror, if that is on the stalled drive d and the node can
// spare the drive.
func (dm *Manager) abandonMirror(d *Drive) {
	if dm.canSpare(d.ID()) {
		d.probes.hungAt.Store(new(time.Now()))
		dm.open.Registry.AbandonMirror(d.MirrorDir())
	}
}

// wouldDelayMirror reports whether the drive is slow, or was found to hang recently.
func (d *Drive) wouldDelayMirror() bool {
	at := d.probes.hungAt.Load()
	return at != nil && time.Since(*at) < OfflineTimeout || d.pace().slowFor > 0
}
