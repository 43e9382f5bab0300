package background

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/storage/repair"
)

// lackingDrives remembers on the leader which drives have just reported that they are full. Drives fill up together, and
// gossip tells of it too late for the uploads that are running. The zero value is ready.
type lackingDrives struct {
	mu    sync.Mutex
	until map[layout.StoreID]time.Time
}

// refuseUploads notes a shortage, and reports whether the full drives leave no place for an upload.
func (l *lackingDrives) refuseUploads(short repair.Shortage, current *layout.View) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.until, func(id layout.StoreID, end time.Time) bool { return id == short.Store || time.Now().After(end) })
	if short.Lacks == 0 {
		return false
	}
	if l.until == nil {
		l.until = map[layout.StoreID]time.Time{}
	}
	l.until[short.Store] = time.Now().Add(2 * spaceInterval)
	view := *current
	view.Stores = maps.Clone(view.Stores)
	for id := range l.until {
		state := view.Stores[id]
		state.Writable, state.Full = false, true
		view.Stores[id] = state
	}
	_, err := layout.Place(&view, layout.AttemptID{}, -1)
	return errors.Is(err, layout.ErrDrivesFull)
}
