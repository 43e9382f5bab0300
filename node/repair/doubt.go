package repair

import (
	"maps"

	"github.com/partstore/partstore/internal/layout"
)

// Doubt has a scan of all records read a chunk in full, and heal it if it is damaged. It is for
// one whose label does not say any more what part it is of: the records do.
func (h *Healer) Doubt(id layout.ChunkID) { h.notes.wantSweep(h.doubt(id)) }

// doubt has passes read a chunk in full when they meet its part. It reports whether that is new.
func (h *Healer) doubt(id layout.ChunkID) (isNew bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.doubted, func(id layout.ChunkID, _ bool) bool {
		_, found := h.cfg.Store.Size(id)
		return !found
	})
	if h.doubted[id] || len(h.doubted) >= maxSick { // the next scrub finds the others
		return false
	}
	h.doubted[id] = true
	return true
}

func (h *Healer) doubts(id layout.ChunkID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.doubted[id]
}

// trust ends the doubt about a chunk that is whole.
func (h *Healer) trust(id layout.ChunkID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.doubted, id)
}
