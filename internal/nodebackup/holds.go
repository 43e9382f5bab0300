package nodebackup

import (
	"crypto/rand"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/partstore/partstore/node/admin"
)

const (
	// HoldTime is how long a node keeps its chunks for a backup that has stopped responding.
	HoldTime = 2 * time.Minute
	maxHolds = 16
)

var errHoldEnded = fmt.Errorf("%w: the node restarted, or did not hear from the backup for %s, so it may have freed chunks; run the backup again", admin.ErrRefused, HoldTime)

// Holds are the running backups of a node. They are only in memory, so a backup that was killed
// leaves nothing paused. A hold that has expired cannot be renewed. The zero Holds is ready to use.
type Holds struct {
	mu      sync.Mutex
	expires map[string]time.Time
}

// Begin starts a hold and returns its name.
func (h *Holds) Begin() (string, error) {
	defer h.lock()()
	if len(h.expires) >= maxHolds {
		return "", fmt.Errorf("%w: %d backups are running already", admin.ErrRefused, maxHolds)
	}
	if h.expires == nil {
		h.expires = map[string]time.Time{}
	}
	name := rand.Text()
	h.expires[name] = time.Now().Add(HoldTime)
	return name, nil
}

// Renew extends a hold. It returns nil only if the hold has been in effect since it began.
func (h *Holds) Renew(name string) error {
	defer h.lock()()
	if _, found := h.expires[name]; !found {
		return errHoldEnded
	}
	h.expires[name] = time.Now().Add(HoldTime)
	return nil
}

// End ends a hold, if it is in effect.
func (h *Holds) End(name string) {
	defer h.lock()()
	delete(h.expires, name)
}

// Active reports whether the node must keep its chunks.
func (h *Holds) Active() bool {
	defer h.lock()()
	return len(h.expires) > 0
}

// lock also drops the holds that have expired.
func (h *Holds) lock() (unlock func()) {
	h.mu.Lock()
	maps.DeleteFunc(h.expires, func(_ string, at time.Time) bool { return !time.Now().Before(at) })
	return h.mu.Unlock
}
