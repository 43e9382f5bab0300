package maintenance

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Reencode is Widen for a part of any scheme: its payload was stored once more, be it
// read from the chunks that the record names or from others with the same bytes. It
// needs Version3.
func (r *Catalog) Reencode(ctx context.Context, w WidenedPart) error {
	return r.db.Do(ctx, &ReencodePart{w})
}

// ReencodePart has the memory of WidenPart.
type ReencodePart struct{ WidenedPart }

func (*ReencodePart) CommandKind() txn.Kind { return txn.KindReencodePart }

func (x *ReencodePart) Apply(m *objects.Machine) (txn.Result, error) {
	return storedAnew(m, x.WidenedPart, func(objects.Part) bool { return !m.IsOld(*m.GroupOf(x.Layout)) })
}
