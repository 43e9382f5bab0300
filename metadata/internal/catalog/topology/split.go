package topology

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A split replaces a placement group with two new groups, its halves. The original group remains in the list,
// marked as ended, because part records still reference it. A class (layout.Class) selects the erasure coding
// scheme for new parts. A group is "old" if it has ended or if its class now uses another scheme. Old groups
// accept no new parts.

// SplitGroups splits every placement group that is not old. Both halves have the same drives as the original, so
// the split changes no part record and moves no data. It needs cluster version 7.
//
// t is the topology on which the caller based its decision. SplitGroups returns ErrClassChanged if the class has
// changed since t was read. It returns ErrGroupsExist if groups were added or split since then.
func (r *Catalog) SplitGroups(ctx context.Context, t Topology) error {
	class := t.Class(layout.StandardClass)
	return r.db.Do(ctx, &SplitGroups{layout.NewRequestID(), class.Name, class.Version, layout.GroupID(len(t.Groups))})
}

type SplitGroups struct {
	Request layout.RequestID
	Class   string
	Version uint64         // the expected version of the class
	First   layout.GroupID // the expected ID of the first new group
}

func (*SplitGroups) CommandKind() txn.Kind { return txn.KindSplitGroups }
func (x *SplitGroups) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Class, txn.MaxNameSize)
	c.Uint(&x.Version)
	c.Uint32((*uint32)(&x.First))
}

func (x *SplitGroups) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return x.split(m) })
}

// split splits the groups of x.Class, but skips old groups.
//
// The EndGroups command in package maintenance relies on old groups never being split. Its caller first finds the
// old groups that have no parts, and the command then releases their slots. A group must not be split between
// those two steps. An old group can be split only after its class has changed back to the group's scheme, and any
// change of the class makes EndGroups fail.
func (x *SplitGroups) split(m *Machine) (txn.Result, error) {
	current := slices.DeleteFunc(slices.Clone(m.Groups), func(g layout.Group) bool { return g.Class != x.Class || m.IsOld(g) })
	switch {
	case m.Class(x.Class).Version != x.Version:
		return txn.Refuse(txn.ErrClassChanged), nil
	case int64(x.First) != int64(len(m.Groups)):
		return txn.Refuse(txn.ErrGroupsExist), nil
	case len(current) == 0 || 2*len(current) > txn.MaxGroups:
		return txn.Refuse(txn.ErrInvalid), nil
	}
	var errs []error
	for _, g := range current {
		ended, a, b := g.Halve(layout.GroupID(len(m.Groups)))
		m.Groups[g.ID] = ended
		m.Groups = append(m.Groups, a, b)
		errs = append(errs, m.PutGroupRows(ended), m.PutGroupRows(a), m.PutGroupRows(b))
	}
	m.Meta.TopologyVersion++
	return txn.Result{}, errors.Join(errs...)
}

// PutGroupRows stores everything about a group: its slots, its Purpose (class, scheme and fault tolerance) and the
// record of which slots were reassigned to other drives.
func (m *Machine) PutGroupRows(g layout.Group) error {
	err := errors.Join(m.Put(GroupKey(g.ID), func(c *codec.Coder) { CodeGroup(&g, c) }), m.putPurpose(g))
	if g.Moves == nil {
		return errors.Join(err, m.Delete(movesKey(g.ID)))
	}
	return errors.Join(err, m.Put(movesKey(g.ID), CodeMoves(&g)))
}

// CodePurposeRow returns a function that encodes or decodes g.Purpose. If g was split, the encoding also has
// g.Halves, the ID of the first half. The second half has the next ID. count is the total number of groups.
func CodePurposeRow(g *layout.Group, count int) func(*codec.Coder) {
	return func(c *codec.Coder) {
		codePurpose(&g.Purpose, c)
		if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !g.IsSplit() {
			return
		}
		c.Uint32((*uint32)(&g.Halves))
		if !g.Ended || g.Halves <= g.ID || int64(g.Halves)+1 >= int64(count) { // the halves must exist and have higher IDs than g, so that a chain of splits cannot form a cycle
			c.Fail("group %d cannot be split into groups %d and %d", g.ID, g.Halves, g.Halves+1)
		}
	}
}

// GroupOf returns the group that the part with layout l now belongs to. That is l.Group, unless l.Group has been
// split. In that case it is the half that has the part, after any further splits. l.Group must exist.
func (m *Machine) GroupOf(l layout.Layout) *layout.Group {
	return &m.Groups[layout.Resolve(m.Groups, l)]
}

// checkSlot returns an error if a slot does not exist or its group has been split.
func (m *Machine) checkSlot(group layout.GroupID, slot uint8) error {
	switch {
	case int64(group) >= int64(len(m.Groups)):
		return txn.ErrInvalid
	case m.Groups[group].IsSplit():
		return txn.ErrSlotChanged
	case int(slot) >= len(m.Groups[group].Slots):
		return txn.ErrInvalid
	}
	return nil
}
