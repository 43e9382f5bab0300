package repair

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// This file implements a Healer's notes: its in-memory list of parts that need work. Most notes come from a walk,
// in which the Walker compares all part records with the chunks on the drive. A chunk on the drive is "unmarked"
// if the walk found no record that places it there.
//
// The registry's index is the other source of work. It lists the parts with a chunk that is not recorded as
// durable, and the parts that need re-encoding because they were written with too few shards. A routine healing
// pass reads only the parts in the notes and in the index. A Sweep is a healing pass that reads all records.

// maxNotes is the maximum number of parts in a Healer's notes. If more parts need work, a Sweep has to find them.
const maxNotes = 4096

// partID identifies a part record.
type partID struct {
	upload layout.UploadID
	number layout.PartNumber
}

// findings is what a walk found for the Healer of one drive. The walk stops adding to a list once it has more than
// maxNotes entries, so a list of that length may be incomplete.
type findings struct {
	returns  uint64           // how often the drive had been reopened when the walk began; see drivecheck.go
	chunks   int              // number of chunks that the records place on the drive
	lost     []partID         // parts with a chunk that is recorded as durable, but missing
	pending  []partID         // parts that need work for a reason that the index also lists
	unmarked []layout.ChunkID // chunks on the drive that no record places there
}

// notes holds the work for a Healer that the registry's index does not list. The notes are only hints: a pass
// reads each record again, and the next walk finds any work that was forgotten.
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
	sweep    bool // some work can only be found by a Sweep
	fresh    bool // some notes have not been seen by any pass
	unlisted int  // number of chunks that could not be healed, and were not noted because the notes were full

	serial uint64 // the count of walks that had found missing chunks when a pass took these notes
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

// receive adds the findings of a walk to the notes. It starts a pass if chunks are missing or unmarked.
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
		n.add(id, maxNotes/2) // a part that does not fit is still found through the index
	}
	n.unmarked, n.sweep = f.unmarked, n.sweep || len(f.unmarked) > maxNotes
	if len(f.lost)+len(f.unmarked) > 0 {
		n.fresh = true
		tick.Wake(n.wake)
	}
}

// retry adds a part to the notes for the next pass. `lacks` is true if the part's chunk on this drive is missing
// or damaged. If such a part does not fit in the notes, retry increments n.unlisted instead.
func (n *notes) retry(id partID, lacks bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.add(id, maxNotes) && lacks {
		n.unlisted++
	}
}

// wantSweep makes the next pass a Sweep. If `now` is true, it also starts that pass immediately.
func (n *notes) wantSweep(now bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sweep = true
	if now {
		n.fresh = true
		tick.Wake(n.wake)
	}
}

// state reports whether a Sweep is needed, and whether there are notes that no pass has seen.
func (n *notes) state() (sweep, fresh bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sweep, n.fresh
}

// take removes the notes and returns them for a pass. `all` must be true for a Sweep. If it is false, n.sweep and
// n.unlisted keep their values, because only a Sweep can find the work that they stand for.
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

// putBack restores the notes that a failed pass had taken.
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
