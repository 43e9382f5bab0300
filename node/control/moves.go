package control

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// fleet is the stores of a topology, and those of them that may be given slots:
// they are in, and their nodes answer.
func (c *Controller) fleet(t metadata.Topology) *layout.Fleet {
	f := &layout.Fleet{Places: map[layout.StoreID]layout.Candidate{}, Offline: map[layout.StoreID]bool{}}
	for _, s := range t.Stores {
		candidate := layout.Candidate{Store: s.ID, Node: s.Node, Zone: s.Zone, CapacityBytes: s.CapacityBytes}
		f.Places[s.ID] = candidate
		node := c.seen[s.Node]
		f.Offline[s.ID] = node != nil && (!node.answers || slices.Contains(node.report.Missing, s.ID))
		if t.Duty(s.ID).State == metadata.DutyIn && node != nil && node.answers && !node.lacks(s.ID) {
			candidate.FreeBytes = node.report.Free[s.ID]
			_, candidate.Refuses = c.unwritable[s.ID] // at once: the node's last report may be seconds old
			f.Takers = append(f.Takers, candidate)
		}
	}
	return f
}

// wish is a slot whose holder should not have it.
type wish struct {
	group layout.Group
	slot  uint8
	state metadata.DutyState
	lost  int // slots of the group that are out or dead
}

func (w wish) holder() layout.StoreID { return w.group.Slots[w.slot] }

// wishes are the slots that others should have, the most urgent first: those of lost
// stores, in the groups that lost most, then those of stores that drain. It counts the
// slots under way from stores that still serve, too.
func wishes(t metadata.Topology) (wishes []wish, underWay int) {
	duties := map[layout.StoreID]metadata.DutyState{}
	for _, d := range t.Duties {
		duties[d.Store] = d.State
	}
	for _, g := range t.Groups {
		var here []wish
		lost, moving := 0, false
		for slot, s := range g.Slots {
			state := duties[s] // of nobody it is to be in
			if g.Unsettled(uint8(slot)) {
				moving = true
				if duties[g.Move(uint8(slot)).Former] < metadata.DutyOut {
					underWay++
				}
			}
			if state >= metadata.DutyOut {
				lost++
			}
			if state != metadata.DutyIn {
				here = append(here, wish{g, uint8(slot), state, 0})
			}
		}
		for _, w := range here {
			if w.lost = lost; w.state >= metadata.DutyOut || !moving {
				wishes = append(wishes, w)
			}
		}
	}
	slices.SortStableFunc(wishes, func(a, b wish) int {
		return cmp.Or(
			-cmp.Compare(min(a.state, metadata.DutyOut), min(b.state, metadata.DutyOut)),
			-cmp.Compare(a.lost, b.lost),
		)
	})
	return wishes, underWay
}

// successor finds the store for a wish. A store that drains has its slots until they can go
// without a group surviving less; those of one that is lost go wherever they can.
func successor(plan *layout.Plan, w wish) (to layout.StoreID, ok bool) {
	to, ok = plan.Successor(w.group.ID, w.slot)
	return to, ok && (w.state >= metadata.DutyOut || plan.Keeps(w.group.ID, w.slot, to))
}

// roomInterval is how often it is looked again whether stores have room for slots that
// nobody has.
const roomInterval = time.Minute

// fill is the next slot that nobody has and a store can have, if there is one.
func (c *Controller) fill(ctx context.Context, t metadata.Topology, f *layout.Fleet, now state) (*metadata.MoveSlot, *burst, error) {
	if layout.IsSingleCopy(t.Groups) { // no second copy is wanted
		return nil, nil, nil
	}
	if c.filled == now && time.Since(c.looked) < roomInterval || !slices.ContainsFunc(t.Groups, layout.Group.HasEmpty) {
		return nil, nil, nil
	}
	fleet := *f
	plan := fleet.Plan(t.Groups)
	change, ok := plan.Fill()
	if ok { // by places; to know what the slots hold takes a walk through all records
		var err error
		if fleet.Bytes, err = c.slotBytes(ctx, t); err != nil {
			return nil, nil, err
		}
		plan = fleet.Plan(t.Groups)
		change, ok = plan.Fill()
	}
	if !ok {
		c.filled, c.looked = now, time.Now()
		return nil, nil, nil
	}
	return moveOf(change, reasonFill), c.series(t, plan, reasonFill, plan.Fill), nil
}

func moveOf(c layout.Change, reason string) *metadata.MoveSlot {
	return &metadata.MoveSlot{Group: c.Group.ID, Slot: c.Slot, Epoch: c.Group.Epoch, To: c.To, Reason: reason}
}

// widened are the groups that survive more than they say, once nothing moves.
func (c *Controller) widened(t metadata.Topology, version uint64) (changes []metadata.GroupChange) {
	if c.measured == version || !c.cfg.Registry.Knows(metadata.Version3) {
		return nil
	}
	places := map[layout.StoreID]layout.Candidate{}
	for _, s := range t.Stores {
		places[s.ID] = layout.Candidate{Node: s.Node, Zone: s.Zone}
	}
	for _, g := range t.Groups {
		if g.AnyUnsettled() {
			return nil
		}
		if level := g.Level(func(id layout.StoreID) layout.Candidate { return places[id] }); level > g.Survives && !g.Ended {
			changes = append(changes, metadata.GroupChange{Group: g.ID, Epoch: g.Epoch, Survives: level})
		}
	}
	if len(changes) == 0 {
		c.measured = version
	}
	return changes
}

// move is the next slot to change hands, if there is one: one that nobody has, one that lets
// uploads resume, a wish that can be met, or one that spreads a group wider or evens out what
// the stores hold. It comes with what is to be told before. Groups that are too coarse to even out
// are split instead.
func (c *Controller) move(ctx context.Context, t metadata.Topology, version uint64) (*metadata.MoveSlot, *burst, error) {
	needed := t
	needed.Groups = layout.WithoutSecondCopies(t.Groups, func(s layout.StoreID) bool { return t.Duty(s).State == metadata.DutyIn })
	wishes, underWay := wishes(needed)
	f := c.fleet(t)
	now := state{topology: version, maySplit: c.maySplit()}
	for _, taker := range f.Takers {
		if !taker.Refuses {
			now.takers++
		}
	}
	if move, news, err := c.fill(ctx, t, f, now); move != nil || err != nil {
		return move, news, err
	}
	if move, news, err := c.rescue(ctx, t, *f, version); move != nil || err != nil {
		return move, news, err
	}
	balances := underWay < c.cfg.Moves && c.balanced != now
	switch {
	case len(wishes) > 0:
		var err error
		if f.Bytes, err = c.slotBytes(ctx, t); err != nil {
			return nil, nil, err
		}
	case !balances:
		return nil, nil, nil
	}
	plan := f.Plan(t.Groups)
	for _, w := range wishes {
		if w.state < metadata.DutyOut && underWay >= c.cfg.Moves {
			return nil, nil, nil
		}
		if to, ok := successor(plan, w); ok {
			return &metadata.MoveSlot{Group: w.group.ID, Slot: w.slot, Epoch: w.group.Epoch, To: to, Reason: w.state.String()}, c.clearance(t, plan, w, wishes), nil
		}
	}
	if b := c.waiting(t, plan, wishes); b != nil || !balances {
		return nil, b, nil
	}
	if now.maySplit && f.NeedsSplit(t.Groups) { // first, so that balancing moves no more than it must
		return nil, nil, c.split(ctx, t, len(f.Takers))
	}
	widen := plan.Restore
	if c.cfg.Rebalance {
		widen = plan.Widen
	}
	if change, ok := widen(); ok {
		return moveOf(change, reasonWiden), c.series(t, plan, reasonWiden, widen), nil
	}
	if c.cfg.Rebalance {
		if change, ok := plan.Balance(); ok { // which may make room for the wishes, too
			return moveOf(change, reasonRebalance), c.series(t, plan, reasonRebalance, plan.Balance), nil
		}
	}
	if c.balanced = now; underWay == 0 { // else more may be possible once they settled
		for _, reason := range []string{reasonWiden, reasonRebalance} {
			delete(c.told, subject{kind: metadata.EventSlotsMove, reason: reason})
		}
	}
	return nil, nil, nil
}

// countInterval is how old what is known of the slots may be.
const countInterval = 10 * time.Minute

// slotBytes is what the slots held a short time ago.
func (c *Controller) slotBytes(ctx context.Context, t metadata.Topology) (layout.SlotBytes, error) {
	if len(c.bytes) != len(t.Groups) || time.Since(c.counted) > countInterval {
		bytes, err := c.cfg.SlotBytes(ctx, t)
		if err != nil {
			return nil, err
		}
		c.bytes, c.counted = bytes, time.Now()
	}
	return c.bytes, nil
}
