package topology

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A class (layout.Class) selects the erasure coding scheme for new parts. The purpose of a placement group
// (layout.Purpose) is the class, scheme and fault tolerance that the group provides. A group has "ended" once it
// has been retired and no drives are assigned to its slots any more. It can then never be used again.
//
// Classes and purposes are stored in rows (key-value pairs in Pebble). Cluster version 3 added both kinds of row.
// A class has no row until it is first changed. A group that was created together with the cluster has no purpose
// row until its purpose changes; see defaultPurpose.

// SetClass changes a class, and with it the scheme of new parts. Placement groups with the new scheme must already
// exist. The registry ignores c.Since, and itself records the time of a scheme change in that field. SetClass
// returns ErrClassChanged if c.Version is not the current version of the class.
//
// The leader ends groups whose scheme no class uses, so it may end the groups with the new scheme before the
// SetClass command is applied. The command then fails with ErrInvalid. That error is misleading, but the state
// machine must continue to return it, because every release must store the same result for a log entry. This
// method therefore detects the case after the command has failed, and returns ErrClassChanged instead.
func (r *Catalog) SetClass(ctx context.Context, c layout.Class) error {
	refusal := r.db.Do(ctx, &SetClass{Request: layout.NewRequestID(), Class: c})
	if !errors.Is(refusal, txn.ErrInvalid) {
		return refusal
	}
	t, err := r.source.Topology(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(t.Groups, func(g layout.Group) bool { return g.Class == c.Name && g.Scheme == c.Scheme && g.Ended }) {
		return txn.ErrClassChanged
	}
	return refusal
}

type SetClass struct {
	Request layout.RequestID
	Class   layout.Class
}

func (*SetClass) CommandKind() txn.Kind { return txn.KindSetClass }
func (x *SetClass) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	CodeClass(&x.Class, c)
}

func (x *SetClass) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		is, to := m.Class(x.Class.Name), x.Class
		served := func(g layout.Group) bool { return g.Class == to.Name && g.Scheme == to.Scheme && !g.Ended }
		switch {
		case is.Version != to.Version:
			return txn.Refuse(txn.ErrClassChanged), nil
		case to.Name != layout.StandardClass || !slices.ContainsFunc(m.Groups, served): // only the standard class exists so far
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if to.Since = is.Since; to.Scheme != is.Scheme {
			to.Since = m.Meta.Time
		}
		return txn.Result{}, m.PutClass(to)
	})
}

// PutClass stores a class and increments its version.
func (m *Machine) PutClass(x layout.Class) error {
	x.Version++
	m.Classes[x.Name] = x
	m.Meta.TopologyVersion++
	return m.Put(classKey(x.Name), func(c *codec.Coder) { CodeClass(&x, c) })
}

func classKey(name string) []byte { return append([]byte{txn.RowClass}, name...) }

func purposeKey(id layout.GroupID) []byte {
	return binary.BigEndian.AppendUint32([]byte{txn.RowPurpose}, uint32(id))
}

func CodeClass(x *layout.Class, c *codec.Coder) {
	c.String(&x.Name, txn.MaxNameSize)
	txn.CodeScheme(c, &x.Scheme)
	c.Bool(&x.Auto)
	c.Bool(&x.Paused)
	c.Uint(&x.Version)
	c.Uint((*uint64)(&x.Since))
}

func codePurpose(p *layout.Purpose, c *codec.Coder) {
	c.String(&p.Class, txn.MaxNameSize)
	txn.CodeScheme(c, &p.Scheme)
	codeLevel(&p.Survives, c)
	c.Uint((*uint64)(&p.Filled))
	var flags uint8
	if p.Ended {
		flags |= flagEnded
	}
	if p.BySize {
		flags |= flagBySize
	}
	if p.AwaitsData {
		flags |= flagAwaitsData
	}
	if c.Byte(&flags); flags > flagEnded|flagBySize|flagAwaitsData || flags&(flagAwaitsData|flagEnded) == flagAwaitsData {
		c.Fail("group flags %#x", flags)
	}
	if flags&flagBySize != 0 {
		txn.Needs(c, txn.Version9)
	}
	if flags&flagAwaitsData != 0 {
		txn.Needs(c, txn.Version10)
	}
	if c.Decoding {
		p.Ended, p.BySize = flags&flagEnded != 0, flags&flagBySize != 0
		p.AwaitsData = flags&flagAwaitsData != 0
	}
}

// These are the flags in an encoded purpose. The values are stored and must not change.
const (
	flagEnded = 1 << iota
	flagBySize
	flagAwaitsData // only together with flagEnded
)

func codeLevel(l *layout.Level, c *codec.Coder) { codec.Uint(c, l, layout.LevelZone) }

// Class returns the class with the given name. If the standard class has never been changed, it has the scheme
// that the cluster was created with.
func (m *Machine) Class(name string) layout.Class {
	if c, changed := m.Classes[name]; changed || name != layout.StandardClass {
		return c
	}
	return layout.Class{Name: layout.StandardClass, Scheme: m.Meta.Scheme}
}

// defaultPurpose returns the purpose of groups that have no purpose row.
func (m *Machine) defaultPurpose() layout.Purpose {
	return layout.Purpose{Class: layout.StandardClass, Scheme: m.Meta.Scheme, Survives: layout.LevelNode}
}

// IsOld reports whether g no longer accepts new parts, because it has ended or because its class now uses another
// scheme.
func (m *Machine) IsOld(g layout.Group) bool { return g.Ended || g.Scheme != m.Class(g.Class).Scheme }

// allClasses returns all classes, sorted by name.
func (m *Machine) allClasses() []layout.Class {
	all := map[string]layout.Class{layout.StandardClass: m.Class(layout.StandardClass)}
	maps.Copy(all, m.Classes)
	return slices.SortedFunc(maps.Values(all), func(a, b layout.Class) int { return bytes.Compare([]byte(a.Name), []byte(b.Name)) })
}

// loadPurposes loads the classes and the purposes of the groups. The groups must be loaded first.
func (m *Machine) loadPurposes() error {
	return errors.Join(
		txn.Each(m.DB, txn.RowClass, CodeClass, func(x layout.Class) { m.Classes[x.Name] = x }),
		txn.Scan(m.DB, []byte{txn.RowPurpose}, func(k, v []byte) error {
			if len(k) != 5 || int64(binary.BigEndian.Uint32(k[1:])) >= int64(len(m.Groups)) {
				return codec.ErrMalformed
			}
			return codec.Decode(v, CodePurposeRow(&m.Groups[binary.BigEndian.Uint32(k[1:])], len(m.Groups)))
		}),
	)
}
