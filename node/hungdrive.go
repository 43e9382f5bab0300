package node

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
	offlineTimeout = 30 * time.Second // until a drive that blocks even cached calls is reported offline
)

// driveProbes keep status, metrics and readiness from blocking on a drive.
type driveProbes struct {
	space           probe.Probe[chunkstore.Space]
	volume          volumeProbe
	missing         probe.Probe[struct{}]
	identity, trial probe.Probe[struct{}]
	synced          atomic.Pointer[time.Time] // the end of the last sync, or nil
	gaveUp          atomic.Pointer[time.Time] // when the drive was last found hung, or nil
}

// lastSpace is Space, or its previous result if the drive is slow to respond.
func (s *localStore) lastSpace() (chunkstore.Space, error) {
	space, err := s.probes.space.Start(s.Space).Result()
	if errors.Is(err, probe.ErrPending) && space.CapacityBytes > 0 {
		return space, nil
	}
	return space, err
}

// absence returns why the drive is gone, or probe.ErrPending once the check has blocked for offlineTimeout.
func (s *localStore) absence() error {
	call := s.probes.missing.Start(func() (struct{}, error) { s.checkPresence(); return struct{}{}, nil })
	_, err := call.Result()
	if why := s.gone.Load(); why != nil {
		err = *why
	} else if call.Age() <= offlineTimeout {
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
func (s *localStore) absentFor() time.Duration {
	if since := s.absentSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// canSpare reports whether this node's other drives are enough for uploads.
func (n *Node) canSpare(id layout.StoreID) bool {
	view, others := n.currentView(), 0
	for _, s := range n.stores.open() {
		if s.ID() != id && view.Writable(s.ID()) {
			others++
		}
	}
	t, _ := n.registry.LocalTopology()
	return t.Scheme().Parity > 0 && others >= t.Scheme().FewestStores()
}

// mirrorStalled keeps uploads from waiting for a drive that the registry has already waited for.
func (n *Node) mirrorStalled(dir string, err error) {
	for _, s := range n.ownStores() {
		if s.mirrorDir() == dir && n.canSpare(s.ID()) {
			n.avoidHung(s, err)
		}
	}
}

// giveUpDrive reports whether a chunk that has been waiting since a given time should stop, because
// its drive hangs and others can take over. The registry then does not wait for that drive either.
func (n *Node) giveUpDrive(id layout.StoreID, since time.Time) bool {
	s, ours := n.localStore(id)
	if !ours {
		return false
	}
	timeout := spinUpTimeout
	if synced := s.probes.synced.Load(); synced != nil && since.Sub(*synced) < time.Minute {
		timeout = awakeTimeout + max(0, synced.Sub(since)) // a drive that completes syncs is only busy
	}
	if at := s.probes.gaveUp.Load(); at != nil && at.After(since) {
		return true
	}
	if time.Since(since) < timeout || !n.canSpare(id) {
		return false
	}
	n.registry.AbandonMirror(s.mirrorDir())
	n.avoidHung(s, probe.ErrPending)
	return true
}

// avoidHung updates the View before it returns, because the writes that waited are placed next.
func (n *Node) avoidHung(s *localStore, err error) {
	n.avoid.Add(s.ID(), err)
	n.refreshView()
	s.probes.gaveUp.Store(new(time.Now()))
}
