package topology

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MoveSlot gives a slot of a group another store.
type MoveSlot struct {
	Group  layout.GroupID
	Slot   uint8
	Epoch  uint32 // the group's as the caller knows it
	To     layout.StoreID
	Reason string // for people
}

// MoveSlot gives a slot to a store that is in and not in the group yet. It
// returns ErrSlotChanged if the group has another epoch, and ErrDutyChanged if
// the store is not in. Until the slot is settled its chunks may be with those
// that held it before.
func (r *Catalog) MoveSlot(ctx context.Context, s MoveSlot) error {
	t, _ := r.source.LocalTopology()
	return r.db.Do(ctx, &MoveSlotCommand{Request: layout.NewRequestID(), MoveSlot: s, One: t.Settled(s)})
}

// Settled reports whether the slot is settled for as long as the group has the epoch
// that is expected.
func (t Topology) Settled(s MoveSlot) bool {
	if int64(s.Group) >= int64(len(t.Groups)) {
		return false
	}
	g := t.Groups[s.Group]
	return g.Epoch == s.Epoch && !g.Unsettled(s.Slot)
}

// SettledSlot is a slot whose holder has all the chunks that records name in it, but
// for those that no former holder has got either.
type SettledSlot struct {
	Group layout.GroupID
	Slot  uint8
	Epoch uint32 // of the slot's Move
}

// SettleSlot records that the former holders of a slot are needed no more. It
// returns ErrSlotChanged if the slot changed hands again, or its group was split.
func (r *Catalog) SettleSlot(ctx context.Context, s SettledSlot) error {
	return r.db.Do(ctx, &SettleSlot{s})
}

// UnsettledSlot is a slot whose holder lacks a chunk that another store has.
type UnsettledSlot struct {
	Group layout.GroupID
	Slot  uint8
	Epoch uint32 // the group's as the caller knows it
	With  layout.StoreID
}

// UnsettleSlot records that chunks of a slot are with another store than its
// holder, though nothing here says how they got there: a registry that was made of
// a backup does not know of later moves. Until the slot is settled that store is a
// former holder. It returns ErrSlotChanged if the group has another epoch, or the
// slot a former holder that serves.
func (r *Catalog) UnsettleSlot(ctx context.Context, s UnsettledSlot) error {
	return r.db.Do(ctx, &UnsettleSlot{layout.NewRequestID(), s})
}

type MoveSlotCommand struct {
	Request layout.RequestID
	MoveSlot

	// One has one former holder remembered. That is all there is of a slot that was
	// settled, and earlier binaries know nothing else; in their logs it is so of any.
	One bool
}

func (x *MoveSlotCommand) CommandKind() txn.Kind {
	if x.One {
		return txn.KindMoveSlot
	}
	return txn.KindMoveSlotOn
}

func (x *MoveSlotCommand) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Uint32((*uint32)(&x.Group))
	c.Byte(&x.Slot)
	c.Uint32(&x.Epoch)
	c.Fixed(x.To[:])
	c.String(&x.Reason, txn.MaxNameSize)
}

func (x *MoveSlotCommand) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return x.move(m) })
}

func (x *MoveSlotCommand) move(m *Machine) (txn.Result, error) {
	if refusal := m.checkSlot(x.Group, x.Slot); refusal != nil {
		return txn.Refuse(refusal), nil
	}
	if _, known := m.Stores[x.To]; !known {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	g := m.Groups[x.Group]
	switch {
	case g.Epoch != x.Epoch || slices.Contains(g.Slots, x.To):
		return txn.Refuse(txn.ErrSlotChanged), nil
	case m.Duties[x.To].State != DutyIn:
		return txn.Refuse(txn.ErrDutyChanged), nil
	}
	g.Epoch++
	g.Slots, g.Moves = slices.Clone(g.Slots), slices.Clone(g.Moves)
	if g.Moves == nil {
		g.Moves = make([]layout.Move, len(g.Slots))
	}
	former := g.Slots[x.Slot]
	if former.IsZero() {
		return txn.Result{}, m.fill(g, x)
	}
	if x.One {
		former = m.oneFormer(g, x)
	} else {
		g.Past = m.past(g, x.Slot, x.To)
	}
	g.Moves[x.Slot] = layout.Move{Former: former, Epoch: g.Epoch, At: m.Meta.Time}
	g.Slots[x.Slot] = x.To
	return txn.Result{}, m.putGroup(g)
}

// fill gives a store a slot that nobody had: it counts as its own former holder until it
// has made the chunks.
func (m *Machine) fill(g layout.Group, x *MoveSlotCommand) error {
	g.Slots[x.Slot] = x.To
	g.Moves[x.Slot] = layout.Move{Former: x.To, Epoch: g.Epoch, At: m.Meta.Time}
	if g.HasEmpty() {
		return m.putGroup(g)
	}
	g.Filled = m.Meta.Time
	return errors.Join(m.putGroup(g), m.putPurpose(g))
}

// MaxPast is how many past holders a group has at most. Later ones are forgotten
// rather than the first, which had all chunks.
const MaxPast = 64

// past is what a group's past holders are once a slot has another former holder. If
// the slot was not settled, its chunks are scattered: those that were there when it
// first moved are with the first holder, later ones with whoever held it then. A store
// that is out may come back with them, one that is dead does not; and one that is
// something else now is no past holder.
//
// From Version9 on, the first holder always stays the first entry, so that Group.Origin is right
// even after the slot has returned to it.
func (m *Machine) past(g layout.Group, slot uint8, now layout.StoreID) (past []layout.Past) {
	held := slices.Clone(g.Past)
	if !g.Filling(slot) {
		held = append(held, layout.Past{Slot: slot, Store: g.Moves[slot].Former})
	}
	var origin layout.StoreID
	for _, p := range held {
		gone := p.Store.IsZero() || p.Store == now || m.Duties[p.Store].State == DutyDead
		if p.Slot == slot && !p.Store.IsZero() && m.Meta.Version() >= txn.Version9 {
			if origin.IsZero() {
				origin, gone = p.Store, false
			} else if p.Store == origin {
				gone = true
			}
		}
		if (p.Slot != slot || !gone) && len(past) < MaxPast {
			past = append(past, p)
		}
	}
	return past
}

// oneFormer is the store to look for the slot's chunks besides the new holder. If
// the slot was not settled, that is the one before its holder, unless that has
// nothing to give, or is the new one.
func (m *Machine) oneFormer(g layout.Group, x *MoveSlotCommand) layout.StoreID {
	holder, before := g.Slots[x.Slot], g.Moves[x.Slot].Former
	if before.IsZero() || before == x.To || m.Duties[before].State >= DutyOut {
		return holder
	}
	return before
}

type SettleSlot struct{ SettledSlot }

func (*SettleSlot) CommandKind() txn.Kind { return txn.KindSettleSlot }
func (x *SettleSlot) Code(c *codec.Coder) {
	c.Uint32((*uint32)(&x.Group))
	c.Byte(&x.Slot)
	c.Uint32(&x.Epoch)
}

// Apply needs no memory of having been done: a slot that is settled has no
// former holder.
func (x *SettleSlot) Apply(m *Machine) (txn.Result, error) {
	if refusal := m.checkSlot(x.Group, x.Slot); refusal != nil {
		return txn.Refuse(refusal), nil
	}
	g := m.Groups[x.Group]
	switch move := g.Move(x.Slot); {
	case move.Epoch != x.Epoch:
		return txn.Refuse(txn.ErrSlotChanged), nil
	case move.Former.IsZero():
		return txn.Result{}, nil
	}
	g.Moves = slices.Clone(g.Moves)
	g.Moves[x.Slot].Former, g.Moves[x.Slot].Settled = layout.StoreID{}, m.Meta.Time
	past := g.Past
	g.Past = nil
	for _, p := range past {
		if p.Slot != x.Slot {
			g.Past = append(g.Past, p)
		}
	}
	return txn.Result{}, m.putGroup(g)
}

type UnsettleSlot struct {
	Request layout.RequestID
	UnsettledSlot
}

func (*UnsettleSlot) CommandKind() txn.Kind { return txn.KindUnsettleSlot }
func (x *UnsettleSlot) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Uint32((*uint32)(&x.Group))
	c.Byte(&x.Slot)
	c.Uint32(&x.Epoch)
	c.Fixed(x.With[:])
}

func (x *UnsettleSlot) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return x.unsettle(m) })
}

// unsettle leaves the epoch and the time of the last move as they are: the holder
// is the same, and so is what it may be given and may record.
func (x *UnsettleSlot) unsettle(m *Machine) (txn.Result, error) {
	if refusal := m.checkSlot(x.Group, x.Slot); refusal != nil {
		return txn.Refuse(refusal), nil
	}
	if _, known := m.Stores[x.With]; !known {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	g := m.Groups[x.Group]
	serves := func(s layout.StoreID) bool { return m.Duties[s].State < DutyOut }
	if g.Epoch != x.Epoch || g.Slots[x.Slot] == x.With || g.Slots[x.Slot].IsZero() || g.Filling(x.Slot) || slices.ContainsFunc(g.Formers(x.Slot), serves) {
		return txn.Refuse(txn.ErrSlotChanged), nil
	}
	if g.Moves = slices.Clone(g.Moves); g.Moves == nil {
		g.Moves = make([]layout.Move, len(g.Slots))
	}
	g.Past = m.past(g, x.Slot, x.With)
	g.Moves[x.Slot].Former, g.Moves[x.Slot].Settled = x.With, 0
	return txn.Result{}, m.putGroup(g)
}

// putGroup writes a group that has Moves.
func (m *Machine) putGroup(g layout.Group) error {
	m.Groups[g.ID] = g
	m.Meta.TopologyVersion++
	return errors.Join(
		m.Put(GroupKey(g.ID), func(c *codec.Coder) { CodeGroup(&g, c) }),
		m.Put(movesKey(g.ID), CodeMoves(&g)),
	)
}

// CodeMoves codes what a group has besides its slots. It leaves the past holders out
// if there are none, as rows from before there were any do.
func CodeMoves(g *layout.Group) func(*codec.Coder) {
	return func(c *codec.Coder) {
		codec.List(c, &g.Moves, txn.MaxSlots, func(v *layout.Move, c *codec.Coder) {
			c.Fixed(v.Former[:])
			c.Uint32(&v.Epoch)
			c.Uint((*uint64)(&v.At))
			c.Uint((*uint64)(&v.Settled))
		})
		if c.Decoding && len(c.Buf) == 0 || !c.Decoding && len(g.Past) == 0 {
			return
		}
		codec.List(c, &g.Past, MaxPast, func(v *layout.Past, c *codec.Coder) {
			c.Byte(&v.Slot)
			c.Fixed(v.Store[:])
		})
		if len(g.Past) == 0 {
			c.Fail("no past holders")
		}
	}
}

// loadMoves reads what the rows say beside stores and groups, which are loaded.
func (m *Machine) loadMoves() error {
	return errors.Join(
		txn.Each(m.DB, txn.RowDuty, (*Duty).Code, func(d Duty) { m.Duties[d.Store] = d }),
		txn.Scan(m.DB, []byte{txn.RowMoves}, func(k, v []byte) error {
			if len(k) != 5 || int64(binary.BigEndian.Uint32(k[1:])) >= int64(len(m.Groups)) {
				return codec.ErrMalformed
			}
			return codec.Decode(v, CodeMoves(&m.Groups[binary.BigEndian.Uint32(k[1:])]))
		}),
	)
}

// ForgetMoved takes the chunks off a layout that may not be where they belong,
// because their slot changed hands when the attempt had begun, and all of them off one in a
// group that new parts went to no more by then. It reports whether
// a write quorum is left.
func (m *Machine) ForgetMoved(l *layout.Layout) bool {
	if len(l.Slots) == 0 {
		return true // an empty part has no chunks
	}
	g := m.GroupOf(*l)
	if m.isLate(l) {
		l.Durable = 0
	}
	for i, slot := range l.Slots {
		if MovedSince(g, slot, l.Attempt) {
			l.Durable &^= 1 << i
		}
	}
	return l.DurableCount() >= g.WriteQuorum(l.Scheme, l.Attempt)
}

func movesKey(id layout.GroupID) []byte {
	return binary.BigEndian.AppendUint32([]byte{txn.RowMoves}, uint32(id))
}

// MovedSince reports whether a slot changed hands when an attempt had begun.
func MovedSince(g *layout.Group, slot uint8, attempt layout.AttemptID) bool {
	move := g.Move(slot)
	return move.Epoch > 0 && attempt.Began() <= move.At
}
