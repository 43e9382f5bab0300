package layout

import "slices"

// Fleet is the stores that hold slots or may: what is needed to give a slot
// another store and move nothing that need not be moved.
type Fleet struct {
	Takers []Candidate           // stores that may be given slots
	Places map[StoreID]Candidate // every store there is
	// Bytes has a slot go only to a taker with room for it; nil: room does not matter.
	Bytes SlotBytes
	// Offline are the stores that cannot be read now.
	Offline map[StoreID]bool
	// Departures are the stores that are to give up all their slots.
	Departures map[StoreID]Departure
	// Pending is how many bytes of its slots each store still lacks. If it is nil, a store is assumed
	// to lack all of each unsettled slot.
	Pending map[StoreID]int64
}

// Departure says why a store gives up its slots. The zero value is a drain.
type Departure struct {
	Lost      bool // its slots go wherever they can, all at once
	MayReturn bool // it is lost, but not marked dead
	Since     RegistryTime
}

// Change gives a slot of a group to another store.
type Change struct {
	Group Group
	Slot  uint8
	To    StoreID
}

// weight is a store's capacity in GiB. It is rounded to whole GiB, so that drives of nearly the
// same size weigh the same, except for small drives, where that would distort their shares.
// Sums of weights are exact.
func weight(c Candidate) float64 {
	const small, mebibyte = 16 << 30, 1 << 20
	switch {
	case c.CapacityBytes < mebibyte: // not known
		return 1
	case c.CapacityBytes < small:
		return float64(c.CapacityBytes/mebibyte) / 1024
	}
	return float64(c.CapacityBytes >> 30)
}

// AnyUnsettled reports whether chunks of any slot may still be with former holders only.
func (g Group) AnyUnsettled() bool {
	return slices.ContainsFunc(g.Moves, func(m Move) bool { return !m.Former.IsZero() })
}

// Balanced applies changes until the candidates are balanced, and says what each group
// survives then. It is for groups that hold nothing yet.
func Balanced(groups []Group, candidates []Candidate) []Group {
	f := Fleet{Takers: candidates, Places: map[StoreID]Candidate{}}
	for _, c := range candidates {
		f.Places[c.Store] = c
	}
	p := f.Plan(groups)
	for c, ok := p.Balance(); ok; c, ok = p.Balance() {
		p.Apply(c)
	}
	for i, g := range p.Groups {
		p.Groups[i].Survives = g.Level(func(s StoreID) Candidate { return f.Places[s] })
	}
	return p.Groups
}
