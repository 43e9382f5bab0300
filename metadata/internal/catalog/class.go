package catalog

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A cluster of which nobody changed the scheme has no row of a class, and groups that are
// for all that the cluster was made for have none of a purpose. Both rows are of Version3.

// SetClass decides where new parts go, if c.Version is still that of the class, else it
// returns ErrClassChanged. There must be groups of its scheme. Since is given by the registry.
func (r *Catalog) SetClass(ctx context.Context, c layout.Class) error {
	return r.do(ctx, &setClass{Request: layout.NewRequestID(), Class: c})
}

type setClass struct {
	Request layout.RequestID
	Class   layout.Class
}

func (*setClass) kind() commandKind { return kindSetClass }
func (x *setClass) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	codeClass(&x.Class, c)
}

func (x *setClass) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		is, to := m.class(x.Class.Name), x.Class
		served := func(g layout.Group) bool { return g.Class == to.Name && g.Scheme == to.Scheme && !g.Ended }
		switch {
		case is.Version != to.Version:
			return refuse(ErrClassChanged), nil
		case to.Name != layout.StandardClass || !slices.ContainsFunc(m.groups, served): // there is no other class yet
			return refuse(ErrInvalid), nil
		}
		if to.Since = is.Since; to.Scheme != is.Scheme {
			to.Since = m.meta.time
		}
		return Result{}, m.putClass(to)
	})
}

// putClass writes the next version of a class.
func (m *Machine) putClass(x layout.Class) error {
	x.Version++
	m.classes[x.Name] = x
	m.meta.topologyVersion++
	return m.put(classKey(x.Name), func(c *codec.Coder) { codeClass(&x, c) })
}

func classKey(name string) []byte { return append([]byte{rowClass}, name...) }

func purposeKey(id layout.GroupID) []byte {
	return binary.BigEndian.AppendUint32([]byte{rowPurpose}, uint32(id))
}

func codeClass(x *layout.Class, c *codec.Coder) {
	c.String(&x.Name, maxNameSize)
	codeScheme(c, &x.Scheme)
	c.Bool(&x.Auto)
	c.Bool(&x.Paused)
	c.Uint(&x.Version)
	c.Uint((*uint64)(&x.Since))
}

func codePurpose(p *layout.Purpose, c *codec.Coder) {
	c.String(&p.Class, maxNameSize)
	codeScheme(c, &p.Scheme)
	codeLevel(&p.Survives, c)
	c.Uint((*uint64)(&p.Filled))
	c.Bool(&p.Ended)
}

func codeLevel(l *layout.Level, c *codec.Coder) { codec.Uint(c, l, layout.LevelZone) }

// class returns what a class is: of the one that every cluster has, what the cluster was
// made for, if nobody changed it.
func (m *Machine) class(name string) layout.Class {
	if c, changed := m.classes[name]; changed || name != layout.StandardClass {
		return c
	}
	return layout.Class{Name: layout.StandardClass, Scheme: m.meta.scheme}
}

// purpose is that of groups without a row for it.
func (m *Machine) purpose() layout.Purpose {
	return layout.Purpose{Class: layout.StandardClass, Scheme: m.meta.scheme, Survives: layout.LevelNode}
}

// isOld reports whether new parts go to other groups.
func (m *Machine) isOld(g layout.Group) bool { return g.Ended || g.Scheme != m.class(g.Class).Scheme }

// allClasses are the classes by name.
func (m *Machine) allClasses() []layout.Class {
	all := map[string]layout.Class{layout.StandardClass: m.class(layout.StandardClass)}
	maps.Copy(all, m.classes)
	return slices.SortedFunc(maps.Values(all), func(a, b layout.Class) int { return bytes.Compare([]byte(a.Name), []byte(b.Name)) })
}

// loadPurposes reads what the groups, which are loaded, are for.
func (m *Machine) loadPurposes() error {
	return errors.Join(
		each(m.db, rowClass, codeClass, func(x layout.Class) { m.classes[x.Name] = x }),
		scan(m.db, []byte{rowPurpose}, func(k, v []byte) error {
			if len(k) != 5 || int64(binary.BigEndian.Uint32(k[1:])) >= int64(len(m.groups)) {
				return codec.ErrMalformed
			}
			return codec.Decode(v, codePurposeRow(&m.groups[binary.BigEndian.Uint32(k[1:])], len(m.groups)))
		}),
	)
}
