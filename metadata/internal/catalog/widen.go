package catalog

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// WidenedPart is a part whose payload was stored once more, under the full
// scheme of the cluster.
type WidenedPart struct {
	PartRef               // as the record was when the payload was read
	Layout  layout.Layout // of a fresh attempt; all its chunks are durable
}

func (x *WidenedPart) code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	codec.Uint(c, &x.Number, layout.MaxPartNumber)
	c.Fixed(x.Attempt[:])
	codeLayout(c, &x.Layout)
}

// Widen gives a part record the layout of a wider attempt in place of the one it
// has, whose chunks become garbage; all else about the part stays. It returns
// ErrPartChanged if the record is another by now, or gone, and ErrSlotsMoved if
// a slot changed hands when the attempt had begun. After both the attempt is not
// recorded, and never will be.
func (r *Catalog) Widen(ctx context.Context, w WidenedPart) error {
	return r.do(ctx, &widenPart{w})
}

// widenPart needs no memory of having been done but what CommitPart has: the row
// names the attempt, or the attempt is known as superseded.
type widenPart struct{ WidenedPart }

func (*widenPart) kind() commandKind { return kindWidenPart }

func (x *widenPart) apply(m *Machine) (Result, error) {
	return m.storedAnew(x.WidenedPart, func(old Part) bool { return old.Layout.Narrow(m.groups[old.Layout.Group].Scheme) })
}

// storedAnew gives a part the layout of a later attempt, if it may have that.
func (m *Machine) storedAnew(x WidenedPart, may func(old Part) bool) (Result, error) {
	key := partKey(x.Upload, x.Number)
	var p Part
	found, err := m.get(key, p.code)
	if err != nil {
		return Result{}, err
	}
	if found && p.Layout.Attempt == x.Layout.Attempt {
		return Result{}, nil
	}
	if superseded, err := m.has(attemptKey(x.Layout.Attempt)); superseded || err != nil {
		return Result{}, err
	}
	if !found || p.Layout.Attempt != x.Attempt {
		return refuse(ErrPartChanged), nil
	}
	if !x.isFull(m, p) || !may(p) {
		return refuse(ErrInvalid), nil
	}
	if !m.attemptMayCommit(x.Layout.Attempt) {
		return refuse(ErrAttemptFenced), nil
	}
	if r, err := m.earlierRefusal(x.Layout.Attempt); refused(r, err) {
		return r, err
	}
	wide := x.Layout
	if m.forgetMoved(&wide); wide.Durable != x.Layout.Durable {
		return m.refuseAttempt(x.Layout.Attempt, refuse(ErrSlotsMoved))
	}
	err = m.discardPart(x.Upload, p)
	p.Layout = wide
	return Result{}, errors.Join(err, m.put(key, p.code))
}

// isFull reports whether the part would have the full scheme of its new group, with all
// its chunks durable: a part does not trade a chunk for another layout.
func (x *WidenedPart) isFull(m *Machine, p Part) bool {
	size := p.Layout.Size
	p.Layout = x.Layout
	if size <= 0 || x.Layout.Size != size || !m.partIsValid(&p) || x.Layout.DurableCount() != x.Layout.Scheme.Total() {
		return false
	}
	group := m.groups[x.Layout.Group].Scheme // the group exists, because the part is valid
	if m.meta.version() < Version7 {         // a small part must be copies
		return x.Layout.Scheme == group.ForPart(size)
	}
	return group.IsFull(x.Layout.Scheme, size)
}
