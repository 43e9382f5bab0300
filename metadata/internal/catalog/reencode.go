package catalog

import "context"

// Reencode is Widen for a part of any scheme: its payload was stored once more, be it
// read from the chunks that the record names or from others with the same bytes. It
// needs Version3.
func (r *Catalog) Reencode(ctx context.Context, w WidenedPart) error {
	return r.do(ctx, &reencodePart{w})
}

// reencodePart has the memory of widenPart.
type reencodePart struct{ WidenedPart }

func (*reencodePart) kind() commandKind { return kindReencodePart }

func (x *reencodePart) apply(m *Machine) (Result, error) {
	return m.storedAnew(x.WidenedPart, func(Part) bool { return !m.isOld(*m.groupOf(x.Layout)) })
}
