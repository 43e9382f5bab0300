package fleetsim

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// registry is the real state machine. It tells the model about the controller's decisions.
type registry struct {
	*metadata.Memory
	cluster *cluster

	commands int
	topology *metadata.Topology // nil: outdated
	version  uint64
}

// changed is called with the result of each command.
func (r *registry) changed(err error) error {
	r.commands++
	r.topology = nil
	return err
}

func (r *registry) LocalTopology() (metadata.Topology, uint64) {
	if r.topology == nil {
		t, version := r.Memory.LocalTopology()
		r.topology, r.version = &t, version
	}
	return *r.topology, r.version
}

// TopologyChanged is needed only by Controller.Run.
func (*registry) TopologyChanged(uint64) <-chan struct{} { return nil }

func (r *registry) SetDriveState(ctx context.Context, d metadata.DriveState) error {
	return r.changed(r.Memory.SetDriveState(ctx, d))
}

func (r *registry) ChangeGroups(ctx context.Context, changes []metadata.GroupChange) error {
	return r.changed(r.Memory.ChangeGroups(ctx, changes))
}

func (r *registry) RecordEvents(ctx context.Context, request layout.RequestID, events []metadata.Event) error {
	r.commands++
	return r.Memory.RecordEvents(ctx, request, events)
}

func (r *registry) MoveSlot(ctx context.Context, m metadata.MoveSlot) error {
	c, id := r.cluster, slotID{m.Group, m.Slot}
	c.checkMove(m)
	from, to := c.holder(id), c.byID[m.To]
	if err := r.changed(r.Memory.MoveSlot(ctx, m)); err != nil {
		return err
	}
	isSlot := func(other slotID) bool { return other == id }
	from.arriving, from.sweep = slices.DeleteFunc(from.arriving, isSlot), slices.DeleteFunc(from.sweep, isSlot)
	to.arriving = append(to.arriving, id)
	return nil
}

// split gives each half of a group half of its data.
func (r *registry) split(ctx context.Context, t metadata.Topology) error {
	if err := r.changed(r.SplitGroups(ctx, t)); err != nil {
		return err
	}
	c := r.cluster
	groups := c.topology().Groups
	c.slots = append(c.slots, make([][]slot, len(groups)-len(c.slots))...)
	for _, g := range groups[:len(t.Groups)] {
		if g.IsSplit() && c.slots[g.ID] != nil {
			c.slots[g.Halves], c.slots[g.Halves+1], c.slots[g.ID] = halves(c.slots[g.ID]), halves(c.slots[g.ID]), nil
		}
	}
	for _, d := range c.drives {
		var arriving []slotID
		for _, id := range d.arriving {
			first := groups[id.group].Halves
			arriving = append(arriving, slotID{first, id.slot}, slotID{first + 1, id.slot})
		}
		d.arriving, d.sweep = arriving, nil
	}
	c.attempts = nil
	return nil
}

func halves(slots []slot) []slot {
	half := make([]slot, len(slots))
	for i, s := range slots {
		for _, p := range s {
			half[i] = append(half[i], piece{p.bytes / 2, slices.Clone(p.on)})
		}
	}
	return half
}
