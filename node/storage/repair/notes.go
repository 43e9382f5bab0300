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
// A Healer also gets work from an index that the registry keeps. The index lists the parts with a chunk that is
// not recorded as durable, and the parts that need re-encoding because they were written with too few shards. A
// routine healing pass reads only the parts in the notes and in the index. A Sweep is a healing pass that reads
// all records.

// maxNotes is the maximum number of parts in a Healer's notes. If more parts need work, a Sweep has to find them.
const maxNotes = 4096

// partID identifies a part record.
type partID struct {
	upload layout.UploadID
	number layout.PartNumber
}

// findings is what a walk found for the Healer of one drive. The walk stops adding to a list once it has more than
// maxNotes entries, so a list longer than maxNotes may be incomplete.
type findings struct {
	returns  uint64           // how often the drive had come back online when the walk began
	chunks   int              // number of chunks that the records place on the drive
	lost     []partID         // parts with a chunk that is recorded as durable, but missing
	pending  []partID         // parts that have too few shards, or whose chunk on the drive is not recorded as durable
	unmarked []layout.ChunkID // chunks on the drive that no record places there
}

// notes holds a Healer's work, in addition to the work that the registry's index lists. The notes are only hints:
// a pass reads the record of each noted part before it acts, and if a note is lost, the next walk finds the work
// again.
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
	sweep    bool // the next pass must be a Sweep, because some work is not in the notes
	fresh    bool // new work has been noted since a pass last took the notes
	unlisted int  // number of chunks that could not be healed, and were not noted because the notes were full

	// serial is the value of checkState.serial when a pass took these notes. If the two differ at the end of the
	// pass, a walk has found missing chunks in the meantime.
	serial uint64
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
		n.add(id, maxNotes/2) // a part that does not fit needs no Sweep, because the index lists it too
	}
	n.unmarked, n.sweep = f.unmarked, n.sweep || len(f.unmarked) > maxNotes
	if len(f.lost)+len(f.unmarked) > 0 {
		n.fresh = true
		tick.Wake(n.wake)
	}
}

// retry adds a part to the notes for the next pass. `lacks` is true if the part's chunk on this drive is missing
// or damaged. If the notes are full, the part is not added, and n.unlisted is incremented if `lacks` is true.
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

// markFresh makes the next pass run, even if the last one made no progress.
func (n *notes) markFresh() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fresh = true
}

// state reports whether a Sweep is needed, and whether there are notes that no pass has seen.
func (n *notes) state() (sweep, fresh bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sweep, n.fresh
}

// take empties the notes and returns their content, for a pass to work on. `all` says whether that pass is a
// Sweep. Any other pass leaves n.sweep and n.unlisted unchanged, because they refer to work that only a Sweep can
// find.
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
