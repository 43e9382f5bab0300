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
	until map[layout.DriveID]time.Time
}

// refuseUploads notes a shortage, and reports whether the full drives leave no place for an upload.
func (l *lackingDrives) refuseUploads(short repair.Shortage, current *layout.View) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.until, func(id layout.DriveID, end time.Time) bool { return id == short.Drive || time.Now().After(end) })
	if short.Lacks == 0 {
		return false
	}
	if l.until == nil {
		l.until = map[layout.DriveID]time.Time{}
	}
	l.until[short.Drive] = time.Now().Add(2 * spaceInterval)
	view := *current
	view.Drives = maps.Clone(view.Drives)
	for id := range l.until {
		state := view.Drives[id]
		state.Writable, state.Full = false, true
		view.Drives[id] = state
	}
	_, err := layout.Place(&view, layout.AttemptID{}, -1)
	return errors.Is(err, layout.ErrDrivesFull)
}
