package catalog

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// An old group ends once no record names it and none ever will: its stores owe it nothing
// any more. Attempts that began before the class got its scheme may be committed for an
// AttemptLifetime; later ones cannot have been placed there, and forgetMoved refuses them.
// Once all old groups of a class are empty it is closed: then those are refused as well, and
// stored anew by the nodes that made them.

// EndGroups ends the old groups that no record names, and returns how many. It reads all
// part rows if there may be one.
func (r *Catalog) EndGroups(ctx context.Context) (ended int, err error) {
	t, err := r.replica.Topology(ctx)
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
		open := class.Since > 0 && r.replica.Now() <= class.Since+AttemptLifetime
		if len(old) == 0 || class.Version == 0 || open && !r.replica.Knows(Version4) {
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
		if err := r.read(ctx, func(rows pebble.Reader) error { return keepNamed(rows, t.Groups, empty) }); err != nil {
			return ended, err
		}
		for some := range slices.Chunk(slices.Sorted(maps.Keys(empty)), maxAdded) {
			if _, err := r.propose(ctx, &endGroups{layout.NewRequestID(), class.Name, class.Version, some}); err != nil {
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
	err := r.read(ctx, func(rows pebble.Reader) error {
		return eachGroup(rows, all, func(id layout.GroupID) error {
			if old[id] {
				return errNamed
			}
			return nil
		})
	})
	if err == nil {
		_, err = r.propose(ctx, &closeClass{layout.NewRequestID(), class.Name, class.Version})
	}
	return err
}

var errNamed = errors.New("a part still uses a group of the old scheme")

// keepNamed takes the groups out of a set that parts are in, those in the garbage queue
// included.
func keepNamed(rows pebble.Reader, all []layout.Group, groups map[layout.GroupID]bool) error {
	return eachGroup(rows, all, func(id layout.GroupID) error {
		delete(groups, id)
		return nil
	})
}

// eachGroup calls do with the group that has each part, after the splits that all knows of, until
// do returns an error.
func eachGroup(rows pebble.Reader, all []layout.Group, do func(layout.GroupID) error) error {
	err := scan(rows, []byte{rowPart}, func(_, v []byte) error {
		var p Part
		if err := codec.Decode(v, p.code); err != nil || len(p.Layout.Slots) == 0 {
			return err
		}
		return do(layout.Resolve(all, p.Layout))
	})
	if err != nil {
		return err
	}
	return scan(rows, []byte{rowGarbage}, func(k, v []byte) error {
		var g Garbage
		if err := decodeGarbage(k, v, &g); err != nil || g.Part == nil || len(g.Part.Layout.Slots) == 0 {
			return err
		}
		return do(layout.Resolve(all, g.Part.Layout))
	})
}

// mayEnd reports whether nothing can get into a group any more.
func (m *Machine) mayEnd(g layout.Group, class string) bool {
	return g.Class == class && !g.Ended && m.isOld(g) && (m.isClosed(class) || m.meta.time > m.class(class).Since+AttemptLifetime)
}

// isClosed reports whether no attempt gets into an old group of a class any more.
func (m *Machine) isClosed(class string) bool {
	c := m.class(class)
	return m.meta.version() >= Version4 && c.Version > 0 && c.Since == 0
}

// isLate reports whether an attempt cannot have been placed in its group by anybody who
// knew of the class what was known when it began.
func (m *Machine) isLate(l *layout.Layout) bool {
	g := *m.groupOf(*l)
	return m.isOld(g) && (m.isClosed(g.Class) || l.Attempt.Began() > m.class(g.Class).Since)
}

// closeClass has attempts in old groups of a class refused, whenever they began.
type closeClass struct {
	Request layout.RequestID
	Class   string
	Version uint64 // of the class
}

func (*closeClass) kind() commandKind { return kindCloseClass }
func (x *closeClass) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Class, maxNameSize)
	c.Uint(&x.Version)
}

func (x *closeClass) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		is, changed := m.classes[x.Class]
		if !changed || is.Version != x.Version {
			return refuse(ErrClassChanged), nil
		}
		is.Since = 0
		return Result{}, m.putClass(is)
	})
}

type endGroups struct {
	Request layout.RequestID
	Class   string
	Version uint64 // of the class: until it changes, an empty group stays empty
	Groups  []layout.GroupID
}

func (*endGroups) kind() commandKind { return kindEndGroups }
func (x *endGroups) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Class, maxNameSize)
	c.Uint(&x.Version)
	codec.List(c, &x.Groups, maxAdded, func(g *layout.GroupID, c *codec.Coder) { c.Uint32((*uint32)(g)) })
}

func (x *endGroups) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if m.class(x.Class).Version != x.Version {
			return refuse(ErrClassChanged), nil
		}
		for _, id := range x.Groups {
			if int64(id) >= int64(len(m.groups)) || !m.mayEnd(m.groups[id], x.Class) {
				return refuse(ErrInvalid), nil
			}
		}
		var errs []error
		for _, id := range x.Groups {
			g := m.groups[id]
			g.Ended, g.Epoch, g.Slots, g.Moves, g.Past = true, g.Epoch+1, nil, nil, nil
			m.groups[id] = g
			errs = append(errs, m.putGroupRows(g))
		}
		m.meta.topologyVersion++
		return Result{}, errors.Join(errs...)
	})
}
