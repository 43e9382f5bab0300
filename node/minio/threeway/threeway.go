// Package threeway decides which side's version of an item counts, when both this cluster and the store that the
// item came from can change it. It compares digests, and "" stands for an absent item.
//
// A merge survives a crash if its caller saves Pending before the first write, and Done after the last.
package threeway

import "maps"

// Entry describes the other store's version of an item at the last merge. It is stored.
type Entry struct {
	Digest  string  `json:"digest,omitempty"`
	Next    *string `json:"next,omitempty"`    // a newer version that may have been written here
	Changed bool    `json:"changed,omitempty"` // a backup may have an older version
	Unknown bool    `json:"unknown,omitempty"` // either side may have caused a difference
}

// Base has an Entry for each item that the other store has ever had, by name.
type Base map[string]Entry

// Clone returns a copy that is not nil.
func (b Base) Clone() Base {
	clone := Base{}
	maps.Copy(clone, b)
	return clone
}

// Restored returns the base for a registry that was restored from a backup of unknown age.
func (b Base) Restored() Base {
	restored := Base{}
	for name, e := range b {
		e.Unknown = e.Unknown || e.Changed || e.Next != nil
		restored[name] = e
	}
	return restored
}

// Outcome says what to do with an item.
type Outcome uint8

// The outcomes of Decide.
const (
	Keep     Outcome = iota // the other store has nothing new
	Take                    // only the other store has changed the item
	Conflict                // both have, or may have
)

// Merge collects the decisions about a set of items.
type Merge struct{ Pending, Done Base }

// New begins a merge. It does not change base.
func New(base Base) Merge { return Merge{Pending: base.Clone(), Done: base.Clone()} }

// Decide compares the two versions of an item with the base.
func (m Merge) Decide(name, here, there string) Outcome {
	e, known := m.Pending[name]
	if e.Next != nil && *e.Next == here {
		e = Entry{Digest: here, Changed: true}
	}
	outcome := Conflict
	switch {
	case here == there:
		outcome = Keep
	case e.Unknown:
	case there == e.Digest:
		outcome = Keep
	case here == e.Digest:
		outcome, e.Next = Take, &there
	}
	m.Pending[name] = e
	m.Done[name] = Entry{Digest: there, Changed: e.Changed || e.Unknown || outcome == Conflict || known && there != e.Digest}
	return outcome
}
