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

// An old group ends once no record names it and none ever will: its stores owe it nothing
// any more. Attempts that began before the class got its scheme may be committed for an
// AttemptLifetime; later ones cannot have been placed there, and ForgetMoved refuses them.
// Once all old groups of a class are empty it is closed: then those are refused as well, and
// stored anew by the nodes that made them.

// EndGroups ends the old groups that no record names, and returns how many. It reads all
// part rows if there may be one.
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
			if err := r.closeOld(ctx, class, t.Groups, old); errors.Is(err, errNamed) {
				continue // what is there is on its way
			} else if err != nil {
				return ended, err
			}
			class.Version++
		}
		empty := maps.Clone(old)
		if err := r.db.Read(ctx, func(rows pebble.Reader) error { return KeepNamed(rows, t.Groups, empty) }); err != nil {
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

// closeOld has nothing get into old groups any more, if no part is there, else it returns
// errNamed.
func (r *Catalog) closeOld(ctx context.Context, class layout.Class, all []layout.Group, old map[layout.GroupID]bool) error {
	err := r.db.Read(ctx, func(rows pebble.Reader) error {
		return eachGroup(rows, all, func(id layout.GroupID) error {
			if old[id] {
				return errNamed
			}
			return nil
		})
	})
	if err == nil {
		_, err = r.db.Propose(ctx, &CloseClass{layout.NewRequestID(), class.Name, class.Version})
	}
	return err
}

var errNamed = errors.New("a part still uses a group of the old scheme")

// KeepNamed takes the groups out of a set that parts are in, those in the garbage queue
// included.
func KeepNamed(rows pebble.Reader, all []layout.Group, groups map[layout.GroupID]bool) error {
	return eachGroup(rows, all, func(id layout.GroupID) error {
		delete(groups, id)
		return nil
	})
}

// eachGroup calls do with the group that has each part, after the splits that all knows of, until
// do returns an error.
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

// mayEnd reports whether nothing can get into a group any more.
func mayEnd(m *objects.Machine, g layout.Group, class string) bool {
	return g.Class == class && !g.Ended && m.IsOld(g) && (m.IsClosed(class) || m.Meta.Time > m.Class(class).Since+txn.AttemptLifetime)
}

// CloseClass has attempts in old groups of a class refused, whenever they began.
type CloseClass struct {
	Request layout.RequestID
	Class   string
	Version uint64 // of the class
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
	Version uint64 // of the class: until it changes, an empty group stays empty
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
