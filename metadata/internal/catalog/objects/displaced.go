package objects

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
)

// Displaced is a chunk that a new record lacks, in a slot that changed hands while the part was
// written. The pass that fills the slot may be past that record, or over.
type Displaced struct {
	PartRef
	Index  uint8
	Holder layout.StoreID // of the slot now
}

// putNewPart writes the record of a part that a client sent.
func (m *Machine) putNewPart(id layout.UploadID, p *Part) error {
	l := p.Layout
	for i, slot := range l.Slots {
		if g := m.GroupOf(l); topology.MovedSince(g, slot, l.Attempt) {
			m.Displaced = append(m.Displaced, Displaced{PartRef{id, p.Number, l.Attempt}, uint8(i), g.Slots[slot]})
		}
	}
	return m.Put(PartKey(id, p.Number), p.Code)
}

// PartRef names an attempt at a part.
type PartRef struct {
	Upload  layout.UploadID
	Number  layout.PartNumber
	Attempt layout.AttemptID
}
