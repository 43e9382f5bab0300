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

// CodeGroup encodes or decodes the ID, epoch and slots of a placement group. A placement group is an ordered list
// of drives that parts are stored on. Each position is a slot, and the epoch increases whenever a slot is assigned
// to another drive.
func CodeGroup(g *layout.Group, c *codec.Coder) {
	c.Uint32((*uint32)(&g.ID))
	c.Uint32(&g.Epoch)
	codec.List(c, &g.Slots, txn.MaxSlots, func(s *layout.DriveID, c *codec.Coder) { c.Fixed(s[:]) })
}

func GroupKey(id layout.GroupID) []byte {
	return binary.BigEndian.AppendUint32([]byte{txn.RowGroup}, uint32(id))
}

type CreateGroups struct {
	Request layout.RequestID
	Scheme  layout.Scheme
	Groups  []layout.Group
}

func (*CreateGroups) CommandKind() txn.Kind { return txn.KindCreateGroups }
func (x *CreateGroups) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	txn.CodeScheme(c, &x.Scheme)
	codec.List(c, &x.Groups, txn.MaxGroups, CodeGroup)
}

func (x *CreateGroups) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if len(m.Groups) > 0 {
			return txn.Refuse(txn.ErrGroupsExist), nil
		}
		if !x.isValid(m) {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		m.Meta.Scheme = x.Scheme
		var errs []error
		for i, g := range x.Groups {
			x.Groups[i].Purpose = m.defaultPurpose()
			errs = append(errs, m.Put(GroupKey(g.ID), func(c *codec.Coder) { CodeGroup(&g, c) }))
		}
		m.Groups = x.Groups
		m.Meta.TopologyVersion++
		return txn.Result{}, errors.Join(errs...)
	})
}

// isValid reports whether the group IDs are consecutive from 0, and every group consists of distinct registered
// drives, at least as many as the scheme has shards.
func (x *CreateGroups) isValid(m *Machine) bool {
	if x.Scheme.Validate() != nil || len(x.Groups) == 0 {
		return false
	}
	for i, g := range x.Groups {
		if int(g.ID) != i || len(g.Slots) < x.Scheme.Total() {
			return false
		}
		seen := map[layout.DriveID]bool{}
		for _, s := range g.Slots {
			if _, known := m.Drives[s]; !known || seen[s] {
				return false
			}
			seen[s] = true
		}
	}
	return true
}

// CreateGroups stores the erasure coding scheme and the placement groups of a new cluster. It returns
// ErrGroupsExist if the cluster already has groups.
func (r *Catalog) CreateGroups(ctx context.Context, scheme layout.Scheme, groups []layout.Group) error {
	return r.db.Do(ctx, &CreateGroups{Request: layout.NewRequestID(), Scheme: scheme, Groups: groups})
}

// AddGroups assigns the next free IDs to groups and adds them. The Purpose field of each group gives its scheme
// and fault tolerance. AddGroups returns ErrGroupsExist if another caller has added groups concurrently. It
// proposes one command for every MaxAdded groups, so the first groups may have been added even if it fails.
//
// From cluster version 9 on, AddGroups sets the flag BySize on each group whose scheme has more than
// layout.BySizeAbove data shards. In a group with that flag, a small part is stored with fewer data chunks than
// the group's scheme specifies.
func (r *Catalog) AddGroups(ctx context.Context, groups []layout.Group) error {
	t, _ := r.source.LocalTopology()
	return r.AddGroupsTo(ctx, t, groups)
}

// AddGroupsTo is AddGroups for groups that were planned from t. It returns ErrGroupsExist if groups were added or
// split since t was read.
func (r *Catalog) AddGroupsTo(ctx context.Context, t Topology, groups []layout.Group) error {
	groups = slices.Clone(groups)
	for i := range groups {
		groups[i].ID = layout.GroupID(len(t.Groups) + i)
		groups[i].BySize = groups[i].Scheme.Data > layout.BySizeAbove && r.db.Replica.Knows(txn.Version9)
	}
	for piece := range slices.Chunk(groups, MaxAdded) {
		if _, err := r.db.Propose(ctx, &AddGroups{Request: layout.NewRequestID(), Groups: piece}); err != nil {
			return err
		}
	}
	return nil
}

// MaxAdded is the maximum number of groups that one command adds or changes. A command with that many groups stays
// within the size limit for commands, even if every group has the largest possible number of slots.
const MaxAdded = 800

type AddGroups struct {
	Request layout.RequestID
	Groups  []layout.Group
}

func (*AddGroups) CommandKind() txn.Kind { return txn.KindAddGroups }
func (x *AddGroups) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.List(c, &x.Groups, MaxAdded, func(g *layout.Group, c *codec.Coder) {
		CodeGroup(g, c)
		codePurpose(&g.Purpose, c)
	})
}

func (x *AddGroups) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if len(x.Groups) == 0 || !m.canAddGroups(x.Groups) {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if int64(x.Groups[0].ID) != int64(len(m.Groups)) {
			return txn.Refuse(txn.ErrGroupsExist), nil
		}
		var errs []error
		for _, g := range x.Groups {
			errs = append(errs, m.Put(GroupKey(g.ID), func(c *codec.Coder) { CodeGroup(&g, c) }), m.putPurpose(g))
		}
		m.Groups = append(slices.Clip(m.Groups), x.Groups...)
		m.Meta.TopologyVersion++
		return txn.Result{}, errors.Join(errs...)
	})
}

// canAddGroups reports whether groups are valid additions. They need consecutive IDs, one slot for each shard of
// their scheme, and a distinct registered drive in each slot.
//
// There is one exception, for a cluster with a single drive. If the scheme has one data shard, every chunk is a
// full copy of the part. Such a group may have a drive in its first slot and leave all other slots empty.
func (m *Machine) canAddGroups(groups []layout.Group) bool {
	for i, g := range groups {
		if g.ID != groups[0].ID+layout.GroupID(i) || g.Epoch != 1 || g.Class == "" || g.Scheme.ValidateStored() != nil || len(g.Slots) != g.Scheme.Total() {
			return false
		}
		held := map[layout.DriveID]bool{}
		for _, s := range g.Slots {
			if _, known := m.Drives[s]; !known && !s.IsZero() || held[s] {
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

// level returns the largest failure domain (drive, node, rack or zone) whose loss g tolerates, given where its
// drives are.
func (m *Machine) level(g layout.Group) layout.Level {
	return g.Level(func(id layout.DriveID) layout.Candidate {
		s := m.Drives[id]
		return layout.Candidate{Node: s.Node, Zone: s.Zone}
	})
}

func (m *Machine) putPurpose(g layout.Group) error {
	return m.Put(purposeKey(g.ID), CodePurposeRow(&g, len(m.Groups)))
}

// GroupChange sets the recorded fault tolerance of a group, which is the largest failure domain whose loss the
// group survives.
type GroupChange struct {
	Group    layout.GroupID
	Epoch    uint32 // the epoch that the caller expects the group to have
	Survives layout.Level
}

// ChangeGroups changes the recorded fault tolerance of groups. It returns ErrSlotChanged if a group's epoch is not
// the expected one, if the group has been split, or if its drives do not provide the requested tolerance. Each
// batch of MaxAdded changes is applied atomically.
func (r *Catalog) ChangeGroups(ctx context.Context, changes []GroupChange) error {
	for piece := range slices.Chunk(changes, MaxAdded) {
		if _, err := r.db.Propose(ctx, &ChangeGroups{Request: layout.NewRequestID(), Changes: piece}); err != nil {
			return err
		}
	}
	return nil
}

type ChangeGroups struct {
	Request layout.RequestID
	Changes []GroupChange
}

func (*ChangeGroups) CommandKind() txn.Kind { return txn.KindChangeGroups }
func (x *ChangeGroups) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codec.List(c, &x.Changes, MaxAdded, func(g *GroupChange, c *codec.Coder) {
		c.Uint32((*uint32)(&g.Group))
		c.Uint32(&g.Epoch)
		codeLevel(&g.Survives, c)
	})
}

func (x *ChangeGroups) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		for _, c := range x.Changes {
			if int64(c.Group) >= int64(len(m.Groups)) {
				return txn.Refuse(txn.ErrInvalid), nil
			}
			if g := m.Groups[c.Group]; g.IsSplit() || g.Epoch != c.Epoch || c.Survives > m.level(g) {
				return txn.Refuse(txn.ErrSlotChanged), nil
			}
		}
		var errs []error
		for _, c := range x.Changes {
			m.Groups[c.Group].Survives = c.Survives
			errs = append(errs, m.putPurpose(m.Groups[c.Group]))
		}
		m.Meta.TopologyVersion++
		return txn.Result{}, errors.Join(errs...)
	})
}
