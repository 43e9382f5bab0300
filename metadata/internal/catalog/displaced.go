package catalog

import "github.com/partstore/partstore/internal/layout"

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
		if g := m.groupOf(l); movedSince(g, slot, l.Attempt) {
			m.displaced = append(m.displaced, Displaced{PartRef{id, p.Number, l.Attempt}, uint8(i), g.Slots[slot]})
		}
	}
	return m.put(partKey(id, p.Number), p.code)
}

// movedSince reports whether a slot changed hands when an attempt had begun.
func movedSince(g *layout.Group, slot uint8, attempt layout.AttemptID) bool {
	move := g.Move(slot)
	return move.Epoch > 0 && attempt.Began() <= move.At
}
