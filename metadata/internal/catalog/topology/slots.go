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

// MoveSlot is a request to assign a slot to another drive.
//
// A slot is a position in a placement group, and its holder is the drive that is assigned to it. After a move the
// slot is unsettled: its chunks may still be on former holders, until the new holder has copied or rebuilt them
// and calls SettleSlot. The group's epoch increases with every move. See "Reassigned slots" in DESIGN.md.
type MoveSlot struct {
	Group  layout.GroupID
	Slot   uint8
	Epoch  uint32 // the epoch that the caller expects the group to have
	To     layout.DriveID
	Reason string // human-readable explanation
}

// MoveSlot assigns a slot to the drive s.To. It returns ErrSlotChanged if the group has another epoch or already
// contains that drive, and ErrDriveStateChanged if the drive is draining, out or dead.
func (r *Catalog) MoveSlot(ctx context.Context, s MoveSlot) error {
	t, _ := r.source.LocalTopology()
	return r.db.Do(ctx, &MoveSlotCommand{Request: layout.NewRequestID(), MoveSlot: s, One: t.Settled(s)})
}

// Settled reports whether the slot that s would move is settled, which means that it has no former holders. It
// returns false if the group's epoch is not s.Epoch.
func (t Topology) Settled(s MoveSlot) bool {
	if int64(s.Group) >= int64(len(t.Groups)) {
		return false
	}
	g := t.Groups[s.Group]
	return g.Epoch == s.Epoch && !g.Unsettled(s.Slot)
}

// SettledSlot identifies a slot whose holder has finished collecting the slot's chunks. The holder has every chunk
// that part records place in the slot, except chunks that no former holder has either.
type SettledSlot struct {
	Group layout.GroupID
	Slot  uint8
	// Epoch is the epoch that the group got when this slot last moved. Moves of other slots may have raised the
	// group's epoch since then.
	Epoch uint32
}

// SettleSlot records that the former holders of a slot are no longer needed. It returns ErrSlotChanged if the slot
// has moved again or its group was split.
func (r *Catalog) SettleSlot(ctx context.Context, s SettledSlot) error {
	return r.db.Do(ctx, &SettleSlot{s})
}

// UnsettledSlot identifies a slot whose holder lacks a chunk of the slot. The field With is the drive that has
// that chunk.
type UnsettledSlot struct {
	Group layout.GroupID
	Slot  uint8
	Epoch uint32 // the epoch that the caller expects the group to have
	With  layout.DriveID
}

// UnsettleSlot makes the drive s.With a former holder of a slot until the slot is settled again. It is used when
// that drive has chunks of the slot although the registry records no move from it. This happens after the registry
// is restored from a backup that predates a move.
//
// UnsettleSlot returns ErrSlotChanged if the group's epoch is not s.Epoch. Before cluster version 10, it also
// does if the slot already has a former holder that is neither out nor dead.
func (r *Catalog) UnsettleSlot(ctx context.Context, s UnsettledSlot) error {
	return r.db.Do(ctx, &UnsettleSlot{layout.NewRequestID(), s})
}

type MoveSlotCommand struct {
	Request layout.RequestID
	MoveSlot

	// One selects the older command kind, txn.KindMoveSlot, which records only one former holder. This release
	// uses that kind to move a settled slot, because such a move produces only one former holder, and because
	// older releases can apply the command. Older releases also used that kind for unsettled slots, so Apply must
	// handle that case too.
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
	if _, known := m.Drives[x.To]; !known {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	g := m.Groups[x.Group]
	switch {
	case g.Epoch != x.Epoch || slices.Contains(g.Slots, x.To):
		return txn.Refuse(txn.ErrSlotChanged), nil
	case m.DriveStates[x.To].State != DriveIn:
		return txn.Refuse(txn.ErrDriveStateChanged), nil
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
		g.Past = m.pastHolders(g, x.Slot, x.To)
	}
	g.Moves[x.Slot] = layout.Move{Former: former, Epoch: g.Epoch, At: m.Meta.Time}
	g.Slots[x.Slot] = x.To
	return txn.Result{}, m.putGroup(g)
}

// fill assigns a drive to an empty slot. The drive is recorded as its own former holder, which keeps the slot
// unsettled until the drive has built the slot's chunks.
func (m *Machine) fill(g layout.Group, x *MoveSlotCommand) error {
	g.Slots[x.Slot] = x.To
	g.Moves[x.Slot] = layout.Move{Former: x.To, Epoch: g.Epoch, At: m.Meta.Time}
	if g.HasEmpty() {
		return m.putGroup(g)
	}
	g.Filled = m.Meta.Time
	return errors.Join(m.putGroup(g), m.putPurpose(g))
}

// MaxPast is the maximum length of Group.Past. The latest former holder of each slot is in Group.Moves, and
// Group.Past lists the earlier ones, oldest first. When the list is full, new entries are dropped rather than old
// ones. The oldest entry of a slot is the most valuable, because that drive held the slot when it was last
// settled, and so had all of its chunks.
const MaxPast = 64

// pastHolders returns the new value of g.Past. It is called just before the slot's latest former holder in g.Moves
// is overwritten, and appends that drive to the list. For MoveSlot, newHolder is the drive that receives the slot.
// For UnsettleSlot, it is the drive that becomes the latest former holder.
//
// The chunks of an unsettled slot may be spread over all of its former holders. The first holder is the drive that
// held the slot when it was last settled, and has the chunks written before the first move. Each later holder has
// those written while it held the slot. All these drives therefore stay in the list, including drives that are
// out, because they may return. The slot's entries for dead drives and for newHolder are removed.
//
// From cluster version 9 on, there is one exception: the first holder stays the slot's first entry even if it is
// dead or is newHolder. Group.Origin relies on that entry to find the first holder.
func (m *Machine) pastHolders(g layout.Group, slot uint8, newHolder layout.DriveID) (past []layout.Past) {
	held := slices.Clone(g.Past)
	if !g.Filling(slot) {
		held = append(held, layout.Past{Slot: slot, Store: g.Moves[slot].Former})
	}
	var origin layout.DriveID
	for _, p := range held {
		gone := p.Store.IsZero() || p.Store == newHolder || m.DriveStates[p.Store].State == DriveDead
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

// oneFormer chooses the single former holder to record when x.One is set. For a settled slot, this is the current
// holder. An unsettled slot keeps its existing former holder. If that former holder is out or dead, or is the
// drive that now receives the slot, the current holder is recorded instead.
func (m *Machine) oneFormer(g layout.Group, x *MoveSlotCommand) layout.DriveID {
	holder, before := g.Slots[x.Slot], g.Moves[x.Slot].Former
	if before.IsZero() || before == x.To || m.DriveStates[before].State >= DriveOut {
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

// Apply removes the slot's former holders. A duplicate of the command is harmless: a settled slot has no former
// holders to remove, and a slot that has moved again has another epoch.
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
	g.Moves[x.Slot].Former, g.Moves[x.Slot].Settled = layout.DriveID{}, m.Meta.Time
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

// unsettle records x.With as the slot's latest former holder. It does not change the epoch or the time of the last
// move, because the holder stays the same. Chunks that uploads and healing are writing to the holder therefore
// remain valid.
func (x *UnsettleSlot) unsettle(m *Machine) (txn.Result, error) {
	if refusal := m.checkSlot(x.Group, x.Slot); refusal != nil {
		return txn.Refuse(refusal), nil
	}
	if _, known := m.Drives[x.With]; !known {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	g := m.Groups[x.Group]
	if g.Epoch != x.Epoch || g.Slots[x.Slot] == x.With || g.Slots[x.Slot].IsZero() || g.Filling(x.Slot) || !m.mayAddFormer(g, x.Slot, x.With) {
		return txn.Refuse(txn.ErrSlotChanged), nil
	}
	if g.Moves = slices.Clone(g.Moves); g.Moves == nil {
		g.Moves = make([]layout.Move, len(g.Slots))
	}
	g.Past = m.pastHolders(g, x.Slot, x.With)
	g.Moves[x.Slot].Former, g.Moves[x.Slot].Settled = x.With, 0
	return txn.Result{}, m.putGroup(g)
}

// mayAddFormer reports whether a drive may join the former holders of a slot. Those that a restored registry lists
// may be long gone, or have only some of the chunks.
func (m *Machine) mayAddFormer(g layout.Group, slot uint8, drive layout.DriveID) bool {
	formers := g.Formers(slot)
	if m.Meta.Version() >= txn.Version10 && len(g.Past) < MaxPast && !slices.Contains(formers, drive) {
		return true
	}
	return !slices.ContainsFunc(formers, func(s layout.DriveID) bool { return m.DriveStates[s].State < DriveOut })
}

// putGroup stores a group and its moves. g.Moves must not be nil.
func (m *Machine) putGroup(g layout.Group) error {
	m.Groups[g.ID] = g
	m.Meta.TopologyVersion++
	return errors.Join(
		m.Put(GroupKey(g.ID), func(c *codec.Coder) { CodeGroup(&g, c) }),
		m.Put(movesKey(g.ID), CodeMoves(&g)),
	)
}

// CodeMoves returns a function that encodes or decodes g.Moves and g.Past. An empty Past is omitted, so that the
// encoding is the same as in releases that lack that field.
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

// loadMoves loads the drive states and the moves of the groups. The groups must be loaded first.
func (m *Machine) loadMoves() error {
	return errors.Join(
		txn.Each(m.DB, txn.RowDriveState, (*DriveState).Code, func(d DriveState) { m.DriveStates[d.Drive] = d }),
		txn.Scan(m.DB, []byte{txn.RowMoves}, func(k, v []byte) error {
			if len(k) != 5 || int64(binary.BigEndian.Uint32(k[1:])) >= int64(len(m.Groups)) {
				return codec.ErrMalformed
			}
			return codec.Decode(v, CodeMoves(&m.Groups[binary.BigEndian.Uint32(k[1:])]))
		}),
	)
}

// ForgetMoved adjusts the layout of a part that is about to be committed. l.Durable has one bit for each chunk
// that was stored durably. If a chunk's slot moved after the upload of the part began, the chunk may be on the
// wrong drive, so ForgetMoved clears its bit. If the group no longer accepts the part because the erasure coding
// scheme has changed (see isLate), it clears all bits. It reports whether the remaining bits still reach the write
// quorum.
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

// MovedSince reports whether a slot moved at or after the time at which an upload attempt began.
func MovedSince(g *layout.Group, slot uint8, attempt layout.AttemptID) bool {
	move := g.Move(slot)
	return move.Epoch > 0 && attempt.Began() <= move.At
}
