package catalog

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

func codeScheme(c *codec.Coder, s *layout.Scheme) {
	c.Byte(&s.Data)
	c.Byte(&s.Parity)
	if *s == layout.SingleCopy {
		needs(c, Version7)
	}
}

func codeGroup(g *layout.Group, c *codec.Coder) {
	c.Uint32((*uint32)(&g.ID))
	c.Uint32(&g.Epoch)
	codec.List(c, &g.Slots, maxSlots, func(s *layout.StoreID, c *codec.Coder) { c.Fixed(s[:]) })
}

func groupKey(id layout.GroupID) []byte {
	return binary.BigEndian.AppendUint32([]byte{rowGroup}, uint32(id))
}

type createGroups struct {
	Request layout.RequestID
	Scheme  layout.Scheme
	Groups  []layout.Group
}

func (*createGroups) kind() commandKind { return kindCreateGroups }
func (x *createGroups) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codeScheme(c, &x.Scheme)
	codec.List(c, &x.Groups, maxGroups, codeGroup)
}

func (x *createGroups) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if len(m.groups) > 0 {
			return refuse(ErrGroupsExist), nil
		}
		if !x.isValid(m) {
			return refuse(ErrInvalid), nil
		}
		m.meta.scheme = x.Scheme
		var errs []error
		for i, g := range x.Groups {
			x.Groups[i].Purpose = m.purpose()
			errs = append(errs, m.put(groupKey(g.ID), func(c *codec.Coder) { codeGroup(&g, c) }))
		}
		m.groups = x.Groups
		m.meta.topologyVersion++
		return Result{}, errors.Join(errs...)
	})
}

// isValid wants IDs dense from 0 and, in every group, as many different and
// registered stores as the scheme has shards.
func (x *createGroups) isValid(m *Machine) bool {
	if x.Scheme.Validate() != nil || len(x.Groups) == 0 {
		return false
	}
	for i, g := range x.Groups {
		if int(g.ID) != i || len(g.Slots) < x.Scheme.Total() {
			return false
		}
		seen := map[layout.StoreID]bool{}
		for _, s := range g.Slots {
			if _, known := m.stores[s]; !known || seen[s] {
				return false
			}
			seen[s] = true
		}
	}
	return true
}

// CreateGroups records the scheme and the groups of a new cluster, once.
func (r *Catalog) CreateGroups(ctx context.Context, scheme layout.Scheme, groups []layout.Group) error {
	return r.do(ctx, &createGroups{Request: layout.NewRequestID(), Scheme: scheme, Groups: groups})
}

// AddGroups adds groups that are for what their purposes say, and numbers them. It returns
// ErrGroupsExist if somebody else added some meanwhile; of many, the first may be there then.
func (r *Catalog) AddGroups(ctx context.Context, groups []layout.Group) error {
	t, _ := r.replica.LocalTopology()
	groups = slices.Clone(groups)
	for i := range groups {
		groups[i].ID = layout.GroupID(len(t.Groups) + i)
	}
	for piece := range slices.Chunk(groups, maxAdded) {
		if _, err := r.propose(ctx, &addGroups{Request: layout.NewRequestID(), Groups: piece}); err != nil {
			return err
		}
	}
	return nil
}

// maxAdded is how many groups one command adds or changes. Of the widest scheme they fit.
const maxAdded = 800

type addGroups struct {
	Request layout.RequestID
	Groups  []layout.Group
}

func (*addGroups) kind() commandKind { return kindAddGroups }
func (x *addGroups) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.List(c, &x.Groups, maxAdded, func(g *layout.Group, c *codec.Coder) {
		codeGroup(g, c)
		codePurpose(&g.Purpose, c)
	})
}

func (x *addGroups) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if len(x.Groups) == 0 || !m.takes(x.Groups) {
			return refuse(ErrInvalid), nil
		}
		if int64(x.Groups[0].ID) != int64(len(m.groups)) {
			return refuse(ErrGroupsExist), nil
		}
		var errs []error
		for _, g := range x.Groups {
			errs = append(errs, m.put(groupKey(g.ID), func(c *codec.Coder) { codeGroup(&g, c) }), m.putPurpose(g))
		}
		m.groups = append(slices.Clip(m.groups), x.Groups...)
		m.meta.topologyVersion++
		return Result{}, errors.Join(errs...)
	})
}

// takes reports whether groups may be added: with dense IDs, as many slots as their scheme
// has shards, and a registered store of its own for each. In a group of copies the first may
// be the only one that has a store.
func (m *Machine) takes(groups []layout.Group) bool {
	for i, g := range groups {
		if g.ID != groups[0].ID+layout.GroupID(i) || g.Epoch != 1 || g.Class == "" || g.Scheme.ValidateStored() != nil || len(g.Slots) != g.Scheme.Total() {
			return false
		}
		held := map[layout.StoreID]bool{}
		for _, s := range g.Slots {
			if _, known := m.stores[s]; !known && !s.IsZero() || held[s] {
				return false
			}
			if !s.IsZero() {
				held[s] = true
			}
		}
		alone := g.Scheme.Data == 1 && len(held) == 1 && !g.Slots[0].IsZero()
		if len(held) < len(g.Slots) && !alone || g.Filled > 0 || g.Ended || g.Survives > m.level(g) {
			return false
		}
	}
	return true
}

// level is what a group survives by where the stores of its slots are.
func (m *Machine) level(g layout.Group) layout.Level {
	return g.Level(func(id layout.StoreID) layout.Candidate {
		s := m.stores[id]
		return layout.Candidate{Node: s.Node, Zone: s.Zone}
	})
}

func (m *Machine) putPurpose(g layout.Group) error {
	return m.put(purposeKey(g.ID), codePurposeRow(&g, len(m.groups)))
}

// GroupChange says what a group survives from now on.
type GroupChange struct {
	Group    layout.GroupID
	Epoch    uint32 // the group's as the caller knows it
	Survives layout.Level
}

// ChangeGroups changes what groups survive, of all or of none. It returns ErrSlotChanged if
// one has another epoch, or its slots do not hold it.
func (r *Catalog) ChangeGroups(ctx context.Context, changes []GroupChange) error {
	for piece := range slices.Chunk(changes, maxAdded) {
		if _, err := r.propose(ctx, &changeGroups{Request: layout.NewRequestID(), Changes: piece}); err != nil {
			return err
		}
	}
	return nil
}

type changeGroups struct {
	Request layout.RequestID
	Changes []GroupChange
}

func (*changeGroups) kind() commandKind { return kindChangeGroups }
func (x *changeGroups) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.List(c, &x.Changes, maxAdded, func(g *GroupChange, c *codec.Coder) {
		c.Uint32((*uint32)(&g.Group))
		c.Uint32(&g.Epoch)
		codeLevel(&g.Survives, c)
	})
}

func (x *changeGroups) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		for _, c := range x.Changes {
			if int64(c.Group) >= int64(len(m.groups)) {
				return refuse(ErrInvalid), nil
			}
			if g := m.groups[c.Group]; g.IsSplit() || g.Epoch != c.Epoch || c.Survives > m.level(g) {
				return refuse(ErrSlotChanged), nil
			}
		}
		var errs []error
		for _, c := range x.Changes {
			m.groups[c.Group].Survives = c.Survives
			errs = append(errs, m.putPurpose(m.groups[c.Group]))
		}
		m.meta.topologyVersion++
		return Result{}, errors.Join(errs...)
	})
}
