package maintenance

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file ends old placement groups after a change of the erasure coding scheme. Each group belongs to a class
// (layout.Class), which selects the scheme for new parts. A group is old if its scheme is no longer the scheme of
// its class. Ending a group removes its slots, so that no drive belongs to the group any more. That is safe once
// no part record references the group, and no new record that references it can be committed.
//
// An upload attempt that began after the scheme change is never committed to an old group, because the state
// machine rejects it. An attempt that began earlier can be committed for up to txn.AttemptLifetime. To avoid
// waiting that long, the leader closes the class with the CloseClass command as soon as none of its old groups
// contains a part. The state machine then rejects the earlier attempts too, and their coordinators re-encode the
// parts into current groups.

// EndGroups ends the old groups that no record references, and returns how many it ended. If there are old groups,
// it may read all part records.
func (r *Catalog) EndGroups(ctx context.Context) (ended int, err error) {
	t, err := r.source.Topology(ctx)
	if err != nil {
		return 0, err
	}
	for _, class := range t.Classes {
		old := map[layout.GroupID]bool{}
		for _, g := range t.Groups {
			if g.Class == class.Name && g.Old && !g.Ended {
				old[g.ID] = true
			}
		}
		open := class.Since > 0 && r.db.Replica.Now() <= class.Since+txn.AttemptLifetime
		if len(old) == 0 || class.Version == 0 || open && !r.db.Replica.Knows(txn.Version4) {
			continue
		}
		if open {
			if err := r.closeIfEmpty(ctx, class, t.Groups, old); errors.Is(err, errGroupInUse) {
				continue // some parts have not been re-encoded yet
			} else if err != nil {
				return ended, err
			}
			class.Version++
		}
		empty := maps.Clone(old)
		if err := r.db.Read(ctx, func(rows pebble.Reader) error { return RemoveUsedGroups(rows, t.Groups, empty) }); err != nil {
			return ended, err
		}
		for some := range slices.Chunk(slices.Sorted(maps.Keys(empty)), topology.MaxAdded) {
			if _, err := r.db.Propose(ctx, &EndGroups{layout.NewRequestID(), class.Name, class.Version, some}); err != nil {
				return ended, err
			}
			ended += len(some)
		}
	}
	return ended, nil
}

// closeIfEmpty closes a class if all its old groups are empty, and otherwise returns errGroupInUse.
func (r *Catalog) closeIfEmpty(ctx context.Context, class layout.Class, all []layout.Group, old map[layout.GroupID]bool) error {
	err := r.db.Read(ctx, func(rows pebble.Reader) error {
		return eachGroup(rows, all, func(id layout.GroupID) error {
			if old[id] {
				return errGroupInUse
			}
			return nil
		})
	})
	if err == nil {
		_, err = r.db.Propose(ctx, &CloseClass{layout.NewRequestID(), class.Name, class.Version})
	}
	return err
}

var errGroupInUse = errors.New("a part still uses a group of the old scheme")

// RemoveUsedGroups deletes every group that contains a part from the map `groups`. Parts that are queued for
// deletion count too. The parameter `all` lists every group of the cluster.
func RemoveUsedGroups(rows pebble.Reader, all []layout.Group, groups map[layout.GroupID]bool) error {
	return eachGroup(rows, all, func(id layout.GroupID) error {
		delete(groups, id)
		return nil
	})
}

// eachGroup calls `do` with the group of each stored part and of each part that is queued for deletion, until a
// call returns an error. The parameter `all` lists every group of the cluster. If a part's group has been split,
// eachGroup uses that list to find the half that contains the part.
func eachGroup(rows pebble.Reader, all []layout.Group, do func(layout.GroupID) error) error {
	err := txn.Scan(rows, []byte{txn.RowPart}, func(_, v []byte) error {
		var p objects.Part
		if err := codec.Decode(v, p.Code); err != nil || len(p.Layout.Slots) == 0 {
			return err
		}
		return do(layout.Resolve(all, p.Layout))
	})
	if err != nil {
		return err
	}
	return txn.Scan(rows, []byte{txn.RowGarbage}, func(k, v []byte) error {
		var g objects.Garbage
		if err := objects.DecodeGarbage(k, v, &g); err != nil || g.Part == nil || len(g.Part.Layout.Slots) == 0 {
			return err
		}
		return do(layout.Resolve(all, g.Part.Layout))
	})
}

// mayEnd reports whether g is an old group of the class to which no attempt can be committed any more.
func mayEnd(m *objects.Machine, g layout.Group, class string) bool {
	return g.Class == class && !g.Ended && m.IsOld(g) && (m.IsClosed(class) || m.Meta.Time > m.Class(class).Since+txn.AttemptLifetime)
}

// CloseClass is the command that makes the registry reject all attempts in the old groups of a class, regardless
// of when they began.
type CloseClass struct {
	Request layout.RequestID
	Class   string
	Version uint64 // the class must still have this version, which increases with every change of the class
}

func (*CloseClass) CommandKind() txn.Kind { return txn.KindCloseClass }
func (x *CloseClass) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Class, txn.MaxNameSize)
	c.Uint(&x.Version)
}

func (x *CloseClass) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		is, changed := m.Classes[x.Class]
		if !changed || is.Version != x.Version {
			return txn.Refuse(txn.ErrClassChanged), nil
		}
		is.Since = 0
		return txn.Result{}, m.PutClass(is)
	})
}

type EndGroups struct {
	Request layout.RequestID
	Class   string
	// the class's version when the groups were found empty; no part can be added to them while the class has this
	// version
	Version uint64
	Groups  []layout.GroupID
}

func (*EndGroups) CommandKind() txn.Kind { return txn.KindEndGroups }
func (x *EndGroups) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Class, txn.MaxNameSize)
	c.Uint(&x.Version)
	codec.List(c, &x.Groups, topology.MaxAdded, func(g *layout.GroupID, c *codec.Coder) { c.Uint32((*uint32)(g)) })
}

func (x *EndGroups) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if m.Class(x.Class).Version != x.Version {
			return txn.Refuse(txn.ErrClassChanged), nil
		}
		for _, id := range x.Groups {
			if int64(id) >= int64(len(m.Groups)) || !mayEnd(m, m.Groups[id], x.Class) {
				return txn.Refuse(txn.ErrInvalid), nil
			}
		}
		var errs []error
		for _, id := range x.Groups {
			g := m.Groups[id]
			g.Ended, g.Epoch, g.Slots, g.Moves, g.Past = true, g.Epoch+1, nil, nil, nil
			m.Groups[id] = g
			errs = append(errs, m.PutGroupRows(g))
		}
		m.Meta.TopologyVersion++
		return txn.Result{}, errors.Join(errs...)
	})
}
