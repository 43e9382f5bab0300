package drives

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/probe"
)

const (
	awakeTimeout   = 5 * time.Second  // for a drive that was written in the last minute
	spinUpTimeout  = 20 * time.Second // for one that may be asleep
	OfflineTimeout = 30 * time.Second // until a drive that blocks even cached calls is reported offline
)

// driveProbes keep status, metrics and readiness from blocking on a drive.
type driveProbes struct {
	space           probe.Probe[chunkstore.Space]
	volume          volumeProbe
	missing         probe.Probe[struct{}]
	identity, trial probe.Probe[struct{}]
	synced          atomic.Pointer[time.Time] // the end of the last sync, or nil
	hungAt          atomic.Pointer[time.Time] // when the drive was last found hung, or nil
}

// LastSpace is Space, or its previous result if the drive is slow to respond.
func (s *Drive) LastSpace() (chunkstore.Space, error) {
	space, err := s.probes.space.Start(s.Space).Result()
	if errors.Is(err, probe.ErrPending) && space.CapacityBytes > 0 {
		return space, nil
	}
	return space, err
}

// absence returns why the drive is gone, or probe.ErrPending once the check has blocked for OfflineTimeout.
func (s *Drive) absence() error {
	call := s.probes.missing.Start(func() (struct{}, error) { s.checkPresence(); return struct{}{}, nil })
	_, err := call.Result()
	if why := s.gone.Load(); why != nil {
		err = *why
	} else if call.Age() <= OfflineTimeout {
		err = nil
	}
	if err == nil {
		s.absentSince.Store(nil)
	} else {
		s.absentSince.CompareAndSwap(nil, new(time.Now()))
	}
	return err
}

// absentFor is how long absence has been reporting an error.
func (s *Drive) absentFor() time.Duration {
	if since := s.absentSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// canSpare reports whether this node's other drives are enough for uploads.
func (dm *Manager) canSpare(id layout.StoreID) bool {
	view, others := dm.open.View.Current(), 0
	for _, s := range dm.List() {
		if s.ID() != id && view.Writable(s.ID()) {
			others++
		}
	}
	t, _ := dm.open.Registry.LocalTopology()
	return t.Scheme().Parity > 0 && others >= t.Scheme().FewestStores()
}

// MirrorStalled keeps uploads from waiting for a drive that the registry has already waited for.
func (dm *Manager) MirrorStalled(dir string, err error) {
	for _, s := range dm.List() {
		if s.MirrorDir() == dir && dm.canSpare(s.ID()) {
			dm.avoidHung(s, err)
		}
	}
}

// AbandonIfHung reports whether a chunk that has been waiting since a given time should stop, because
// its drive hangs and others can take over. The registry then does not wait for that drive either.
func (dm *Manager) AbandonIfHung(id layout.StoreID, since time.Time) bool {
	s, ours := dm.Get(id)
	if !ours {
		return false
	}
	timeout := spinUpTimeout
	if synced := s.probes.synced.Load(); synced != nil && since.Sub(*synced) < time.Minute {
		timeout = awakeTimeout + max(0, synced.Sub(since)) // a drive that completes syncs is only busy
	}
	if at := s.probes.hungAt.Load(); at != nil && at.After(since) {
		return true
	}
	if time.Since(since) < timeout || !dm.canSpare(id) {
		return false
	}
	dm.open.Registry.AbandonMirror(s.MirrorDir())
	dm.avoidHung(s, probe.ErrPending)
	return true
}

// avoidHung updates the View before it returns, because the writes that waited are placed next.
func (dm *Manager) avoidHung(s *Drive, err error) {
	dm.open.View.Avoid.Add(s.ID(), err)
	dm.open.View.Refresh()
	s.probes.hungAt.Store(new(time.Now()))
}
