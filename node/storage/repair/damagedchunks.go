package repair

import (
	"maps"

	"github.com/partstore/partstore/internal/layout"
)

// MarkDamaged remembers that a read found a chunk corrupt, until Mend or a pass has verified or healed it. It reports
// whether the chunk is on this drive and was not marked before.
func (h *Healer) MarkDamaged(x Suspect) bool {
	if _, found := h.cfg.Store.Size(x.Chunk); !found || !h.doubt(x.Chunk) {
		return false
	}
	h.notes.retry(partID{x.Upload, x.Number}, true)
	h.notes.markFresh()
	return true
}

// Damaged returns the chunks on the drive that have failed a check and are not healed yet. all is false if there
// were too many to remember.
func (h *Healer) Damaged() (chunks map[layout.ChunkID]bool, all bool) {
	h.mu.Lock()
	chunks = maps.Clone(h.doubted)
	h.mu.Unlock()
	maps.DeleteFunc(chunks, func(id layout.ChunkID, _ bool) bool {
		_, found := h.cfg.Store.Size(id)
		return !found
	})
	return chunks, len(chunks) < maxHealItems
}
