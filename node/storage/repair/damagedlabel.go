package repair

import (
	"maps"

	"github.com/partstore/partstore/internal/layout"
)

// Doubt tells the Healer about a chunk whose label is damaged. The label is the metadata stored with a chunk that
// says which part the chunk belongs to. Without the label, only a scan of all part records can find the part.
// Doubt requests such a scan. When the scan reaches the part, the Healer reads the chunk in full and heals it.
func (h *Healer) Doubt(id layout.ChunkID) { h.notes.wantSweep(h.doubt(id)) }

// doubt marks a chunk as possibly damaged, so that a healing pass reads the chunk in full when the pass reaches
// its part. doubt reports whether it added the mark. It also removes the marks of chunks that are no longer on the
// drive.
func (h *Healer) doubt(id layout.ChunkID) (isNew bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.doubted, func(id layout.ChunkID, _ bool) bool {
		_, found := h.cfg.Store.Size(id)
		return !found
	})
	if h.doubted[id] || len(h.doubted) >= maxHealItems { // a chunk that is not marked because of the limit is reported again by the next scrub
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

// trust removes the mark that doubt set, once the chunk is known to be intact.
func (h *Healer) trust(id layout.ChunkID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.doubted, id)
}
