package maintenance

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// WidenedPart describes a part that has been re-encoded: its data was written again, in a new upload attempt, with
// the full erasure coding scheme of its placement group. A part's layout records its attempt, scheme, group and
// slots, and which of its chunks are durable.
type WidenedPart struct {
	objects.PartRef               // the part, and the old attempt from which its data was read
	Layout          layout.Layout // the layout of the new attempt; all its chunks must be durable
}

func (x *WidenedPart) Code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	codec.Uint(c, &x.Number, layout.MaxPartNumber)
	c.Fixed(x.Attempt[:])
	objects.CodeLayout(c, &x.Layout)
}

// Widen replaces the layout of a part that was written with fewer chunks than its group's full scheme. The old
// chunks are queued for deletion, and the rest of the part record is unchanged.
//
// Widen returns ErrPartChanged if the part was replaced or deleted. It returns ErrSlotsMoved if one of the new
// chunks may be on the wrong drive, because its slot in the group was reassigned after the attempt began. After
// either error, the new attempt is not recorded and never will be.
func (r *Catalog) Widen(ctx context.Context, w WidenedPart) error {
	return objects.ProposeReplacement(ctx, r.db, &WidenPart{w}, w.PartRef, w.Layout.Attempt)
}

// WidenPart is the command that Widen proposes. It needs no request ID to detect a duplicate, because the ID of
// the new attempt shows whether the command was applied before. Either the part record references that attempt, or
// the attempt has been replaced in turn, and DiscardPart has stored its ID under objects.AttemptKey.
type WidenPart struct{ WidenedPart }

func (*WidenPart) CommandKind() txn.Kind { return txn.KindWidenPart }

func (x *WidenPart) Apply(m *objects.Machine) (txn.Result, error) {
	return replaceLayout(m, x.WidenedPart, func(old objects.Part) bool { return old.Layout.NarrowIn(m.Groups[old.Layout.Group].Purpose) })
}

// replaceLayout gives a part the layout of the new attempt in x. It passes the stored part to the callback
// `allowed`, and rejects the command if the callback returns false.
func replaceLayout(m *objects.Machine, x WidenedPart, allowed func(old objects.Part) bool) (txn.Result, error) {
	key := objects.PartKey(x.Upload, x.Number)
	var p objects.Part
	found, err := m.Get(key, p.Code)
	if err != nil {
		return txn.Result{}, err
	}
	if found && p.Layout.Attempt == x.Layout.Attempt {
		return txn.Result{}, nil
	}
	if superseded, err := m.Has(objects.AttemptKey(x.Layout.Attempt)); superseded || err != nil {
		return txn.Result{}, err
	}
	if !found || p.Layout.Attempt != x.Attempt {
		return txn.Refuse(txn.ErrPartChanged), nil
	}
	if !x.isFull(m, p) || !allowed(p) {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if !m.AttemptMayCommit(x.Layout.Attempt) {
		return txn.Refuse(txn.ErrAttemptFenced), nil
	}
	if r, err := m.EarlierRefusal(x.Layout.Attempt); access.Refused(r, err) {
		return r, err
	}
	wide := x.Layout
	if m.ForgetMoved(&wide); wide.Durable != x.Layout.Durable {
		return m.RefuseAttempt(x.Layout.Attempt, txn.Refuse(txn.ErrSlotsMoved))
	}
	err = m.DiscardPart(x.Upload, p)
	p.Layout = wide
	return txn.Result{}, errors.Join(err, m.Put(key, p.Code))
}

// isFull reports whether the new layout has the full scheme of its group and all its chunks are durable.
// Re-encoding must not leave a part with a missing chunk.
func (x *WidenedPart) isFull(m *objects.Machine, p objects.Part) bool {
	size := p.Layout.Size
	p.Layout = x.Layout
	if size <= 0 || x.Layout.Size != size || !m.PartIsValid(&p) || x.Layout.DurableCount() != x.Layout.Scheme.Total() {
		return false
	}
	group := m.Groups[x.Layout.Group].Purpose // the group exists, because the part is valid
	// Below cluster version 7, only the scheme that ForPart selects is allowed. For a small part, that scheme
	// stores a whole copy of the data in every chunk. Later versions also allow a small part to be erasure-coded.
	if m.Meta.Version() < txn.Version7 {
		return x.Layout.Scheme == group.ForPart(size)
	}
	return group.IsFull(x.Layout.Scheme, size)
}

// Reencode is like Widen, but does not require that the old layout has fewer chunks than the full scheme. The new
// layout must be in a group that uses the current scheme. The caller may have read the data from the chunks that
// the record references, or from orphan chunks with the same content. Reencode needs cluster version 3.
func (r *Catalog) Reencode(ctx context.Context, w WidenedPart) error {
	return objects.ProposeReplacement(ctx, r.db, &ReencodePart{w}, w.PartRef, w.Layout.Attempt)
}

// ReencodePart is the command that Reencode proposes. It detects a duplicate in the same way as WidenPart.
type ReencodePart struct{ WidenedPart }

func (*ReencodePart) CommandKind() txn.Kind { return txn.KindReencodePart }

func (x *ReencodePart) Apply(m *objects.Machine) (txn.Result, error) {
	return replaceLayout(m, x.WidenedPart, func(objects.Part) bool { return !m.IsOld(*m.GroupOf(x.Layout)) })
}
