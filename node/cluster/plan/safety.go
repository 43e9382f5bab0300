package plan

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// Safety is the state of a cluster from which every answer to "what stays readable without these drives?" is
// calculated. See DESIGN.md.
type Safety struct {
	Groups  []layout.Group
	Nodes   []admin.Node
	Tallies []layout.Tally

	// Unresponsive are drives that Nodes lists as online, but that have just failed a test.
	Unresponsive []layout.DriveID
	// ForgetsOrigins is true before cluster version 9; see WithoutMovingSlots.
	ForgetsOrigins bool

	Parts  PartLister
	Locate Locator
}

// Loss is a set of drives that would go away.
type Loss struct {
	Drives []layout.DriveID
	// Permanent also gives up the chunks of those drives that are offline now. It does not rely on drives that
	// are marked dead, because they may be removed at any time.
	Permanent bool
}

func (l Loss) has(id layout.DriveID) bool { return slices.Contains(l.Drives, id) }

// affects reports whether one of the drives may have chunks of the group.
func (l Loss) affects(g layout.Group) bool {
	for slot := range uint8(len(g.Slots)) {
		if l.has(g.Slots[slot]) || slices.ContainsFunc(g.Formers(slot), l.has) {
			return true
		}
	}
	return false
}

// Outlook says what would remain after a Loss.
type Outlook struct {
	// Spare is how many more drives can certainly fail. It is negative only if Unreadable is not zero.
	Spare int
	// AllReadable is true if every part is known to stay readable.
	AllReadable bool
	// Unreadable is how many parts were found to be unreadable without the drives, whether or not they are now.
	Unreadable int64
	// Recoverable is how many of those may be readable with drives that are offline or would go.
	Recoverable int64
	// Problem is empty if the loss is known to make no part unreadable.
	Problem string
	// Unchecked is true if the Problem is only that this is not known.
	Unchecked bool
}

// Without says what would remain after a loss. It reads part records only if the tallies do not prove that all
// parts stay readable. If ctx ends before it knows, the result is Unchecked.
func (s Safety) Without(ctx context.Context, loss Loss) (Outlook, error) {
	drives := s.drives()
	if !loss.Permanent {
		loss.Drives = slices.DeleteFunc(slices.Clone(loss.Drives), func(id layout.DriveID) bool { return drives[id].offline() })
	}
	left := s.proven(loss)
	all := s.leastSpare(left, func(layout.Group) bool { return true })
	if all.parts >= 0 {
		return Outlook{Spare: max(all.least(), 0), AllReadable: true}, nil
	}
	search := partSearch{
		Safety: s, loss: loss, drives: drives, now: s.proven(Loss{Permanent: loss.Permanent}), left: left,
		mayBeWorse: s.leastSpare(left, loss.affects).parts < 0,
	}
	err := search.run(ctx)
	o := search.outlook()
	if o.Unreadable > 0 {
		o.Spare = all.least()
	}
	return o, err
}

// spare is how many more drives the worst group and the worst part can lose, or math.MaxInt if there is none.
type spare struct{ groups, parts int }

func (s spare) least() int {
	if s.groups == math.MaxInt {
		return 0
	}
	return min(s.groups, s.parts)
}

// leastSpare considers only the selected groups and their parts.
func (s Safety) leastSpare(v *layout.View, selected func(layout.Group) bool) spare {
	least := spare{math.MaxInt, math.MaxInt}
	counted := make([]bool, len(s.Groups))
	for i, g := range s.Groups {
		if !g.Ended && selected(g) {
			counted[i], least.groups = true, min(least.groups, v.Spare(v.Groups[i]))
		}
	}
	EachTally(s.Tallies, v.Groups, func(g layout.Group, t layout.Tally) {
		if counted[g.ID] {
			least.parts = min(least.parts, v.PartSpare(g, t.Layout))
		}
	})
	return least
}

// proven returns a view in which a drive is alive only if it remains, and is known to have all its chunks.
func (s Safety) proven(loss Loss) *layout.View {
	v := WithoutIncomplete(ViewWithout(s.Groups, s.Nodes, loss.Drives), s.Nodes)
	for id, d := range s.drives() {
		if d.AwaitsCheck() || d.mayBeDamaged || d.DamagedChunks > 0 || d.unreliable(loss) {
			delete(v.Drives, id)
		}
	}
	if s.ForgetsOrigins {
		return WithoutMovingSlots(v)
	}
	return v
}

// drive is a drive as its node reports it.
type drive struct {
	admin.Store
	node, path   string // the path is the ID if the node has not reported it
	unresponsive bool
	mayBeDamaged bool // its node has chunks that it could not heal
}

func (d drive) name() string { return d.node + ":" + d.path }

// offline is false for a fenced drive, which can be read.
func (d drive) offline() bool { return d.State != admin.StoreUp && d.State != admin.StoreFenced }

// unreliable reports whether the drive's chunks do not count, even if it has them.
func (d drive) unreliable(loss Loss) bool {
	return d.unresponsive || loss.Permanent && d.Duty == "dead"
}

func (s Safety) drives() map[layout.DriveID]drive {
	drives := map[layout.DriveID]drive{}
	for _, node := range s.Nodes {
		for _, d := range node.Stores {
			drives[d.ID] = drive{
				Store: d, node: node.Name, path: cmp.Or(d.Dir, d.ID.String()),
				unresponsive: slices.Contains(s.Unresponsive, d.ID), mayBeDamaged: node.Heal != nil && node.Heal.Left > 0,
			}
		}
	}
	return drives
}

// ViewWithout returns a view in which the drives that can be read are alive, except for those in gone.
func ViewWithout(groups []layout.Group, nodes []admin.Node, gone []layout.DriveID) *layout.View {
	v := &layout.View{Groups: groups, Drives: map[layout.DriveID]layout.DriveStatus{}}
	for _, node := range nodes {
		for _, s := range node.Stores {
			v.Drives[s.ID] = layout.DriveStatus{ID: s.ID, Node: node.ID, Alive: s.State != admin.StoreDown && !slices.Contains(gone, s.ID)}
		}
	}
	return v
}

// AsReported returns a view in which the drives that nodes lists as down are down too. A drive can come
// back between the two, and nothing is known then about whether it has its chunks.
func AsReported(view *layout.View, nodes []admin.Node) *layout.View {
	v := *view
	v.Drives = maps.Clone(view.Drives)
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.State == admin.StoreDown {
				v.Drives[s.ID] = layout.DriveStatus{ID: s.ID, Node: node.ID}
			}
		}
	}
	return &v
}

// WithoutIncomplete returns a copy of view without the drives that are missing chunks which the cluster needs. For
// a part whose chunk is missing from a drive, that drive is equivalent to a failed drive, so it must not count
// toward fault tolerance.
func WithoutIncomplete(view *layout.View, nodes []admin.Node) *layout.View {
	left := *view
	left.Drives = maps.Clone(view.Drives)
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.LacksChunks() || s.MissingChunks > 0 && s.Leaving > 0 {
				delete(left.Drives, s.ID)
			}
		}
	}
	return &left
}

// WithoutMovingSlots returns a copy of view in which every moving slot is empty, and therefore counts as lost.
//
// While a slot moves, some of its chunks may exist only on the drive that first held it. Before cluster version 9,
// the registry forgets that drive once it is marked dead, so a moving slot may have lost chunks although the view
// does not show it.
func WithoutMovingSlots(view *layout.View) *layout.View {
	strict := *view
	strict.Groups = slices.Clone(view.Groups)
	for i, g := range view.Groups {
		strict.Groups[i].Slots = slices.Clone(g.Slots)
		for slot := range uint8(len(g.Moves)) {
			if g.Unsettled(slot) {
				strict.Groups[i].Slots[slot] = layout.DriveID{}
			}
		}
	}
	return &strict
}
