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

// WidenedPart is a part whose payload was stored once more, under the full
// scheme of the cluster.
type WidenedPart struct {
	objects.PartRef               // as the record was when the payload was read
	Layout          layout.Layout // of a fresh attempt; all its chunks are durable
}

func (x *WidenedPart) Code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	codec.Uint(c, &x.Number, layout.MaxPartNumber)
	c.Fixed(x.Attempt[:])
	objects.CodeLayout(c, &x.Layout)
}

// Widen gives a part record the layout of a wider attempt in place of the one it
// has, whose chunks become garbage; all else about the part stays. It returns
// ErrPartChanged if the record is another by now, or gone, and ErrSlotsMoved if
// a slot changed hands when the attempt had begun. After both the attempt is not
// recorded, and never will be.
func (r *Catalog) Widen(ctx context.Context, w WidenedPart) error {
	return r.db.Do(ctx, &WidenPart{w})
}

// WidenPart needs no memory of having been done but what CommitPart has: the row
// names the attempt, or the attempt is known as superseded.
type WidenPart struct{ WidenedPart }

func (*WidenPart) CommandKind() txn.Kind { return txn.KindWidenPart }

func (x *WidenPart) Apply(m *objects.Machine) (txn.Result, error) {
	return storedAnew(m, x.WidenedPart, func(old objects.Part) bool { return old.Layout.NarrowIn(m.Groups[old.Layout.Group].Purpose) })
}

// storedAnew gives a part the layout of a later attempt, if it may have that.
func storedAnew(m *objects.Machine, x WidenedPart, may func(old objects.Part) bool) (txn.Result, error) {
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
	if !x.isFull(m, p) || !may(p) {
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

// isFull reports whether the part would have the full scheme of its new group, with all
// its chunks durable: a part does not trade a chunk for another layout.
func (x *WidenedPart) isFull(m *objects.Machine, p objects.Part) bool {
	size := p.Layout.Size
	p.Layout = x.Layout
	if size <= 0 || x.Layout.Size != size || !m.PartIsValid(&p) || x.Layout.DurableCount() != x.Layout.Scheme.Total() {
		return false
	}
	group := m.Groups[x.Layout.Group].Purpose // the group exists, because the part is valid
	if m.Meta.Version() < txn.Version7 {      // a small part must be copies
		return x.Layout.Scheme == group.ForPart(size)
	}
	return group.IsFull(x.Layout.Scheme, size)
}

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
