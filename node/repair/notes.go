package repair

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// maxNotes bounds the parts that a healer remembers. For more, it scans all records.
const maxNotes = 4096

// partID names a part record.
type partID struct {
	upload layout.UploadID
	number layout.PartNumber
}

// findings is what a walk found for the healer of one drive. A list that is longer than maxNotes
// is incomplete.
type findings struct {
	returns  uint64           // of the drive, when the walk began
	chunks   int              // that the records place on the drive
	lost     []partID         // with a chunk that is recorded as durable, but missing
	pending  []partID         // with work that the index should list
	unmarked []layout.ChunkID // on the drive, though no record places them there
}

// notes is work for a healer that the index does not list. They are hints, kept in memory: a pass
// reads each record again, and the next walk finds whatever is forgotten.
type notes struct {
	wake chan struct{}

	mu    sync.Mutex
	check checkState
	noted
}

// noted is the content of notes.
type noted struct {
	parts    map[partID]bool
	unmarked []layout.ChunkID
	sweep    bool // only a scan of all records finds the work
	fresh    bool // there is something that no pass has seen
	unlisted int  // chunks that the last Sweep could not heal, and that did not fit in parts

	serial uint64 // of the check, when a pass took the notes
}

func (n *noted) add(id partID, limit int) bool {
	if !n.parts[id] && len(n.parts) >= limit {
		return false
	}
	if n.parts == nil {
		n.parts = map[partID]bool{}
	}
	n.parts[id] = true
	return true
}

// receive takes the findings of a walk, and starts a pass if they need one.
func (h *Healer) receive(f findings) {
	h.mu.Lock()
	h.last.Chunks = f.chunks
	h.mu.Unlock()
	n := &h.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.check.checked = f.returns; len(f.lost) > 0 {
		n.check.missing = max(n.check.missing, len(f.lost))
		n.check.serial++
	}
	for _, id := range f.lost {
		n.sweep = !n.add(id, maxNotes) || n.sweep
	}
	for _, id := range f.pending {
		n.add(id, maxNotes/2) // the index lists the others
	}
	n.unmarked, n.sweep = f.unmarked, n.sweep || len(f.unmarked) > maxNotes
	if len(f.lost)+len(f.unmarked) > 0 {
		n.fresh = true
		tick.Wake(n.wake)
	}
}

// retry has the next pass look at a part again. If it lacks a chunk and does not fit, it is counted.
func (n *notes) retry(id partID, lacks bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.add(id, maxNotes) && lacks {
		n.unlisted++
	}
}

// wantSweep has the next pass scan all records, and start at once if so asked.
func (n *notes) wantSweep(now bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sweep = true
	if now {
		n.fresh = true
		tick.Wake(n.wake)
	}
}

// state reports whether a Sweep is wanted, and whether there is anything new.
func (n *notes) state() (sweep, fresh bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sweep, n.fresh
}

// take removes the notes that a pass deals with: all of them, if it is a Sweep.
func (n *notes) take(all bool) noted {
	n.mu.Lock()
	defer n.mu.Unlock()
	taken := n.noted
	n.noted, taken.serial = noted{}, n.check.serial
	if !all {
		n.sweep, n.unlisted = taken.sweep, taken.unlisted
	}
	if !n.sweep {
		select {
		case <-n.wake:
		default:
		}
	}
	return taken
}

// putBack returns the notes of a pass that failed.
func (n *notes) putBack(taken noted) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id := range taken.parts {
		n.sweep = !n.add(id, maxNotes) || n.sweep
	}
	if n.unmarked == nil {
		n.unmarked = taken.unmarked
	}
	n.sweep = n.sweep || taken.sweep || taken.unlisted > 0
}
