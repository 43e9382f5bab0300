package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// SplitGroups replaces each group that accepts new parts with two groups that have the same slots.
// It changes no part record and moves no data. The decision must be based on the topology t:
// it returns ErrClassChanged if the class has changed since, and ErrGroupsExist if groups were
// added or split. It needs Version7.
func (r *Catalog) SplitGroups(ctx context.Context, t Topology) error {
	class := t.Class(layout.StandardClass)
	return r.do(ctx, &splitGroups{layout.NewRequestID(), class.Name, class.Version, layout.GroupID(len(t.Groups))})
}

type splitGroups struct {
	Request layout.RequestID
	Class   string
	Version uint64         // of the class
	First   layout.GroupID // of the new groups
}

func (*splitGroups) kind() commandKind { return kindSplitGroups }
func (x *splitGroups) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Class, maxNameSize)
	c.Uint(&x.Version)
	c.Uint32((*uint32)(&x.First))
}

func (x *splitGroups) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) { return x.split(m) })
}

// split leaves old groups alone. EndGroups depends on that: a group that it found empty cannot
// be split unless the class changes, and then its command is refused.
func (x *splitGroups) split(m *Machine) (Result, error) {
	current := slices.DeleteFunc(slices.Clone(m.groups), func(g layout.Group) bool { return g.Class != x.Class || m.isOld(g) })
	switch {
	case m.class(x.Class).Version != x.Version:
		return refuse(ErrClassChanged), nil
	case int64(x.First) != int64(len(m.groups)):
		return refuse(ErrGroupsExist), nil
	case len(current) == 0 || 2*len(current) > maxGroups:
		return refuse(ErrInvalid), nil
	}
	var errs []error
	for _, g := range current {
		ended, a, b := g.Halve(layout.GroupID(len(m.groups)))
		m.groups[g.ID] = ended
		m.groups = append(m.groups, a, b)
		errs = append(errs, m.putGroupRows(ended), m.putGroupRows(a), m.putGroupRows(b))
	}
	m.meta.topologyVersion++
	return Result{}, errors.Join(errs...)
}

// putGroupRows writes all rows of a group.
func (m *Machine) putGroupRows(g layout.Group) error {
	err := errors.Join(m.put(groupKey(g.ID), func(c *codec.Coder) { codeGroup(&g, c) }), m.putPurpose(g))
	if g.Moves == nil {
		return errors.Join(err, m.delete(movesKey(g.ID)))
	}
	return errors.Join(err, m.put(movesKey(g.ID), codeMoves(&g)))
}

// codePurposeRow codes the purpose of a group and, if it was split, the ID of its first half.
// There are count groups.
func codePurposeRow(g *layout.Group, count int) func(*codec.Coder) {
	return func(c *codec.Coder) {
		codePurpose(&g.Purpose, c)
		if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !g.IsSplit() {
			return
		}
		c.Uint32((*uint32)(&g.Halves))
		if !g.Ended || g.Halves <= g.ID || int64(g.Halves)+1 >= int64(count) { // so following splits always ends at a group
			c.Fail("group %d cannot be split into groups %d and %d", g.ID, g.Halves, g.Halves+1)
		}
	}
}

// groupOf returns the group that has a part now. The group in its layout must exist.
func (m *Machine) groupOf(l layout.Layout) *layout.Group {
	return &m.groups[layout.Resolve(m.groups, l)]
}

// checkSlot refuses a command about a slot that does not exist, or whose group was split after
// the command was decided.
func (m *Machine) checkSlot(group layout.GroupID, slot uint8) error {
	switch {
	case int64(group) >= int64(len(m.groups)):
		return ErrInvalid
	case m.groups[group].IsSplit():
		return ErrSlotChanged
	case int(slot) >= len(m.groups[group].Slots):
		return ErrInvalid
	}
	return nil
}
