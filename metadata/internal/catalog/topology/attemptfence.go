package topology

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// AttemptMayCommit reports whether a part record that references the attempt may be committed now.
//
// An attempt is one try to upload a part. Its ID contains the time at which it began, in registry time, the
// monotonic clock that log entries carry. The ID also contains the incarnation of the attempt's node, a number
// that the node obtains at each start. Only a node's latest incarnation is live.
//
// An attempt is fenced once its node restarts or txn.AttemptLifetime has passed. A fenced attempt can never be
// committed, so its chunks are safe to delete unless a record already references them. See "Fenced attempts" in
// DESIGN.md.
func (m *Machine) AttemptMayCommit(a layout.AttemptID) bool {
	began := a.Began()
	return m.Live[a.Incarnation()] && began <= m.Meta.Time && m.Meta.Time-began <= txn.AttemptLifetime
}

// fence holds what is needed to decide which attempts may still be committed, as read from one snapshot of the
// registry.
type fence struct {
	time     layout.RegistryTime
	assigned layout.Incarnation // the highest incarnation assigned to any node
	live     map[layout.Incarnation]bool
}

func ReadFence(rows pebble.Reader) (fence, error) {
	f := fence{live: map[layout.Incarnation]bool{}}
	var m txn.Meta
	if _, err := txn.GetRow(rows, txn.MetaKey(), m.Code); err != nil {
		return f, err
	}
	f.time, f.assigned = m.Time, m.Incarnation
	return f, txn.Each(rows, txn.RowMember, (*Member).Code, func(n Member) { f.live[n.Incarnation] = true })
}

// MayEverCommit reports whether the attempt may be committed now or in the future. Once the result is false, it
// stays false on every node, because an incarnation never becomes live again and registry time never decreases.
func (f fence) MayEverCommit(a layout.AttemptID) bool {
	began := a.Began()
	return !f.Ended(a.Incarnation()) && (began > f.time || f.time-began <= txn.AttemptLifetime)
}

// Ended reports whether the node that had this incarnation has restarted or left the cluster.
func (f fence) Ended(inc layout.Incarnation) bool { return inc <= f.assigned && !f.live[inc] }

// IsClosed reports whether a class is closed, which means that placement groups with its previous schemes accept
// no more parts. A class selects the erasure coding scheme for new parts, and its field Since is the time of its
// last scheme change. For a while after such a change, attempts that began earlier may still be committed to
// groups with a previous scheme. The CloseClass command ends that period by setting Since to 0. Since is also 0 in
// a class that has never been changed (its Version is 0), but such a class does not count as closed.
func (m *Machine) IsClosed(class string) bool {
	c := m.Class(class)
	return m.Meta.Version() >= txn.Version4 && c.Version > 0 && c.Since == 0
}

// isLate reports whether an attempt must be rejected because its placement group is old, which means that the
// group no longer accepts new parts. As an exception, an attempt that began before the scheme change may still use
// an old group, until the class is closed.
func (m *Machine) isLate(l *layout.Layout) bool {
	g := *m.GroupOf(*l)
	return g.AwaitsData || m.IsOld(g) && (m.IsClosed(g.Class) || l.Attempt.Began() > m.Class(g.Class).Since)
}
