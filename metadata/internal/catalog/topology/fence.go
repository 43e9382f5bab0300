package topology

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// AttemptMayCommit is the fence: past it, no record can ever name the attempt.
func (m *Machine) AttemptMayCommit(a layout.AttemptID) bool {
	began := a.Began()
	return m.Live[a.Incarnation()] && began <= m.Meta.Time && m.Meta.Time-began <= txn.AttemptLifetime
}

// fence says which attempts may still be committed, as of some rows.
type fence struct {
	time  layout.RegistryTime
	given layout.Incarnation // the highest given to a node
	live  map[layout.Incarnation]bool
}

func ReadFence(rows pebble.Reader) (fence, error) {
	f := fence{live: map[layout.Incarnation]bool{}}
	var m txn.Meta
	if _, err := txn.GetRow(rows, txn.MetaKey(), m.Code); err != nil {
		return f, err
	}
	f.time, f.given = m.Time, m.Incarnation
	return f, txn.Each(rows, txn.RowMember, (*Member).Code, func(n Member) { f.live[n.Incarnation] = true })
}

// MayEverCommit reports whether the fence is still to come: the attempt may be
// committed now or later. Once false it is false for ever, on every node, for
// incarnations only end and registry time only grows.
func (f fence) MayEverCommit(a layout.AttemptID) bool {
	began := a.Began()
	return !f.Ended(a.Incarnation()) && (began > f.time || f.time-began <= txn.AttemptLifetime)
}

// Ended reports whether the node of an incarnation has restarted or left.
func (f fence) Ended(inc layout.Incarnation) bool { return inc <= f.given && !f.live[inc] }

// IsClosed reports whether no attempt gets into an old group of a class any more.
func (m *Machine) IsClosed(class string) bool {
	c := m.Class(class)
	return m.Meta.Version() >= txn.Version4 && c.Version > 0 && c.Since == 0
}

// isLate reports whether an attempt cannot have been placed in its group by anybody who
// knew of the class what was known when it began.
func (m *Machine) isLate(l *layout.Layout) bool {
	g := *m.GroupOf(*l)
	return m.IsOld(g) && (m.IsClosed(g.Class) || l.Attempt.Began() > m.Class(g.Class).Since)
}
