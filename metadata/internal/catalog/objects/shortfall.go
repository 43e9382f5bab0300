package objects

import "github.com/partstore/partstore/internal/layout"

// Shortfall is work that a new part record leaves to a drive. The drive must heal its chunk, which is not recorded
// as durable, or else re-encode the part.
type Shortfall struct {
	Upload layout.UploadID
	Number layout.PartNumber
	Holder layout.DriveID
	Narrow bool // the part has a smaller scheme than usual, and must be re-encoded
}

// noteShortfalls collects the work that a new part leaves. An empty slot has no drive to do any.
func (m *Machine) noteShortfalls(id layout.UploadID, p *Part) {
	l := p.Layout
	note := func(slot uint8, narrow bool) {
		if holder := m.GroupOf(l).Slots[slot]; !holder.IsZero() {
			m.shortfalls = append(m.shortfalls, Shortfall{Upload: id, Number: p.Number, Holder: holder, Narrow: narrow})
		}
	}
	for i, slot := range l.Slots {
		if !l.IsDurable(i) {
			note(slot, false)
		}
	}
	if l.NarrowIn(m.PurposeOf(l.Group)) {
		note(l.Slots[0], true)
	}
}

// TakeShortfalls returns the shortfalls of the parts that m has recorded since the last call.
func TakeShortfalls(m *Machine) []Shortfall {
	taken := m.shortfalls
	m.shortfalls = nil
	return taken
}
