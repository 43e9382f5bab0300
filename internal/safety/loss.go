package safety

import (
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Loss is a set of drives that would go away.
type Loss struct {
	Drives []layout.DriveID
	// Permanent also gives up the chunks of those drives that are offline now. It does not rely on drives that
	// are marked dead, because they may be removed at any time.
	Permanent bool
}

// Has reports whether the drive is one of those that go away.
func (l Loss) Has(id layout.DriveID) bool { return slices.Contains(l.Drives, id) }

// affects reports whether one of the drives may have chunks of the group.
func (l Loss) affects(g layout.Group) bool {
	for slot := range uint8(len(g.Slots)) {
		if l.Has(g.Slots[slot]) || slices.ContainsFunc(g.Formers(slot), l.Has) {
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

// NotChecked begins a reason that is a lack of knowledge.
const NotChecked = "not checked yet: "

// Result is what a search of the drives has found out about a loss.
type Result struct {
	Loss    Loss
	Outlook Outlook
}

// Read asks whether all that can be read now stays readable after a loss. It needs the facts about drives and groups.
type Read Loss

func (x Read) judge(c Cluster) Verdict {
	loss := Loss(x)
	if !loss.Permanent {
		loss.Drives = slices.DeleteFunc(slices.Clone(loss.Drives), func(id layout.DriveID) bool { return c.Drive(id).Offline })
	}
	all := c.leastSpare(c.Proven(loss), func(layout.Group) bool { return true })
	if all.parts >= 0 {
		return Verdict{Outlook: Outlook{Spare: max(all.least(), 0), AllReadable: true}}
	}
	at := slices.IndexFunc(c.Searched, func(r Result) bool {
		return r.Loss.Permanent == loss.Permanent && slices.Equal(r.Loss.Drives, loss.Drives)
	})
	if at < 0 {
		return Verdict{Answer: SearchFirst, Search: loss}
	}
	v := Verdict{Outlook: c.Searched[at].Outlook, Unchecked: c.Searched[at].Outlook.Unchecked}
	if v.Outlook.Unreadable > 0 {
		v.Outlook.Spare = all.least()
	}
	if v.Outlook.Problem != "" {
		return v.refuse(AllowDataLoss, "%s", v.Outlook.Problem)
	}
	return v
}

// MayHarm reports whether the tallies allow that a part with chunks on the lost drives is unreadable without them.
func (c Cluster) MayHarm(loss Loss) bool { return c.leastSpare(c.Proven(loss), loss.affects).parts < 0 }

// spare is how many more drives the worst group and the worst part can lose, or math.MaxInt if there is none.
type spare struct{ groups, parts int }

func (s spare) least() int {
	if s.groups == math.MaxInt {
		return 0
	}
	return min(s.groups, s.parts)
}

// leastSpare considers only the selected groups and their parts.
func (c Cluster) leastSpare(v *layout.View, selected func(layout.Group) bool) spare {
	least := spare{math.MaxInt, math.MaxInt}
	counted := make([]bool, len(c.Groups))
	for i, g := range c.Groups {
		if !g.Ended && selected(g) {
			counted[i], least.groups = true, min(least.groups, v.Spare(v.Groups[i]))
		}
	}
	for _, t := range c.Tallies {
		t.Current(v.Groups, func(g layout.Group, t layout.Tally) {
			if counted[g.ID] {
				least.parts = min(least.parts, v.PartSpare(g, t.Layout))
			}
		})
	}
	return least
}

// viewOf returns a view in which the selected drives are alive, unless they are offline or lost.
func (c Cluster) viewOf(loss Loss, selected func(Drive) bool) *layout.View {
	v := &layout.View{Groups: c.Groups, Drives: make(map[layout.DriveID]layout.DriveStatus, len(c.Drives))}
	for id, d := range c.Drives {
		v.Drives[id] = layout.DriveStatus{ID: id, Node: d.Node, Alive: !d.Offline && !loss.Has(id) && selected(d)}
	}
	return v
}

// Proven returns a view in which a drive is alive only if it remains, and is known to have all its chunks.
func (c Cluster) Proven(loss Loss) *layout.View {
	v := c.viewOf(loss, func(d Drive) bool { return !d.Unproven && !d.Unreliable(loss) && !(d.HasLostParts && loss.Permanent) })
	if c.ForgetsOrigins {
		return WithoutMovingSlots(v)
	}
	return v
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
