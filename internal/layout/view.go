package layout

import (
	"fmt"
	"slices"
)

// Group is a placement group: an ordered list of drives on which parts are stored. Each position in the list is a
// slot, and the drive in that position is the slot's holder. When a slot is reassigned, it is unsettled until the
// new holder has received all its chunks, and settled after that.
type Group struct {
	ID    GroupID
	Epoch uint32    // increases whenever a slot is reassigned or the group is split
	Slots []StoreID // holder of each slot
	Moves []Move    // the last reassignment of each slot; nil if there has been none
	Past  []Past    // earlier holders of slots that were reassigned again while unsettled
	Purpose
	// Old is true if the cluster has changed to another scheme, or the group was split. Parts in an old group stay
	// readable, but new parts go to other groups.
	Old bool
	// Halves is the ID of the first of the two groups that replaced this one in a split, and the
	// second has the next ID. It is 0 if the group was not split.
	Halves GroupID
}

// HasEmpty reports whether the group has a slot without a drive. Such slots exist in a cluster that started with a
// single drive.
func (g Group) HasEmpty() bool { return slices.Contains(g.Slots, StoreID{}) }

// WriteQuorum returns how many chunks of an attempt with scheme s must be durable before a part record may
// reference them. Normally that is the scheme's write quorum. If the group has an empty slot, or had one when the
// attempt began, it is only the number of chunks needed to read the part.
func (g Group) WriteQuorum(s Scheme, attempt AttemptID) int {
	if g.HasEmpty() || g.Filled > 0 && attempt.Began() <= g.Filled {
		return int(s.Data)
	}
	return s.WriteQuorum()
}

// Check returns an error that wraps ErrBadLayout if l must not be recorded for a part in this group. That is the
// case if l is inconsistent, uses SingleCopy in a group of another scheme, uses a slot that the group lacks, or
// has fewer durable chunks than the write quorum.
func (g Group) Check(l Layout) error {
	if err := l.Validate(); err != nil {
		return err
	}
	if l.Scheme == SingleCopy && g.Scheme != SingleCopy {
		return fmt.Errorf("%w: one copy in group %d of scheme %s", ErrBadLayout, g.ID, g.Scheme)
	}
	for _, slot := range l.Slots {
		if int(slot) >= len(g.Slots) {
			return fmt.Errorf("%w: slot %d of group %d, which has %d", ErrBadLayout, slot, g.ID, len(g.Slots))
		}
	}
	if quorum := g.WriteQuorum(l.Scheme, l.Attempt); l.DurableCount() < quorum {
		return fmt.Errorf("%w: %d chunks durable, write quorum is %d", ErrBadLayout, l.DurableCount(), quorum)
	}
	return nil
}

// Past records a drive that held a slot before Move.Former did, and may still have the only copy of some of the
// slot's chunks.
type Past struct {
	Slot  uint8
	Store StoreID
}

// Move describes the last reassignment of a slot.
type Move struct {
	// Former is the drive that held the slot before, and may still have the only copy of some chunks. It is zero
	// once the slot is settled. After a restore, it may be any drive that was found to have chunks of the slot. If
	// the slot was empty before, Former is the new holder itself.
	Former StoreID
	Epoch  uint32       // the group's epoch after the move; 0 if the slot was never reassigned
	At     RegistryTime // when the slot was reassigned
	// Settled is when the slot was settled, or 0 if it is still unsettled.
	Settled RegistryTime
}

// Move returns the last reassignment of a slot, or the zero Move if there has been none.
func (g Group) Move(slot uint8) Move {
	if int(slot) >= len(g.Moves) {
		return Move{}
	}
	return g.Moves[slot]
}

// Unsettled reports whether the holder of a slot may still lack chunks because the slot was reassigned.
func (g Group) Unsettled(slot uint8) bool { return !g.Move(slot).Former.IsZero() }

// Filling reports whether a slot is unsettled and was empty before. Its missing chunks must be rebuilt, because
// there is no former holder to copy them from.
func (g Group) Filling(slot uint8) bool {
	return g.Unsettled(slot) && g.Moves[slot].Former == g.Slots[slot]
}

// Formers returns the drives that may have chunks of a slot that its holder lacks: those that have held it since
// it was last settled. It returns nil for a settled slot.
func (g Group) Formers(slot uint8) []StoreID {
	if !g.Unsettled(slot) || g.Filling(slot) {
		return nil
	}
	formers := []StoreID{g.Move(slot).Former}
	for _, p := range g.Past {
		if p.Slot == slot && p.Store != g.Slots[slot] && p.Store != formers[0] {
			formers = append(formers, p.Store)
		}
	}
	return formers
}

// Origin returns the drive that held a slot when it was last settled. If that drive is intact, it has all the
// chunks from before the move. The origin is the current holder if the slot is settled or has been moved back.
func (g Group) Origin(slot uint8) StoreID {
	if !g.Unsettled(slot) {
		return g.Slots[slot]
	}
	for _, p := range g.Past {
		if p.Slot == slot {
			return p.Store
		}
	}
	return g.Moves[slot].Former
}

// NodeState is what one node believes about another at one moment. It is only a hint for which nodes to try first,
// and safety never depends on it.
type NodeState struct {
	ID    NodeID
	Name  string // the operator's name for the node
	Zone  string // failure domain
	Alive bool
}

// StoreState is what one node believes about a drive at one moment. Like NodeState, it is only a hint.
type StoreState struct {
	ID    StoreID
	Node  NodeID
	Alive bool // its node appears to be up, and the drive is present and working; reads try it first
	// A drive that is alive but neither Writable nor Full is fenced: it refuses writes after an I/O failure.
	Writable bool // the drive accepts new chunks
	Full     bool // the drive is healthy, but has no free space for new chunks
}

// View is an immutable snapshot of the cluster as one node sees it. It is safe to keep and to read concurrently,
// because every change produces a new View.
type View struct {
	Self   NodeID
	Nodes  map[NodeID]NodeState
	Stores map[StoreID]StoreState
	Groups []Group // indexed by group ID

	Topology uint64 // version of the registry's topology from which the view was built

	// CopyLimit is the largest new part, in bytes, that is stored as copies. Zero means
	// SmallPartSize, which is also the maximum.
	CopyLimit int64
}

// Group returns the group with the given ID, unless it has ended or was split. To find the
// group of a part, use GroupOf.
func (v *View) Group(id GroupID) (Group, bool) {
	if int64(id) >= int64(len(v.Groups)) || v.Groups[id].Ended {
		return Group{}, false
	}
	return v.Groups[id], true
}

// Holding counts the nodes whose drives hold slots.
func (v *View) Holding() int {
	return Holding(v.Groups, func(s StoreID) NodeID { return v.Stores[s].Node })
}

// Holding counts the nodes whose drives hold slots of the given groups.
func Holding(groups []Group, nodeOf func(StoreID) NodeID) int {
	nodes := map[NodeID]bool{}
	for _, g := range groups {
		for _, s := range g.Slots {
			if !s.IsZero() {
				nodes[nodeOf(s)] = true
			}
		}
	}
	return len(nodes)
}

// Writable reports whether the drive accepts new chunks, according to the view.
func (v *View) Writable(s StoreID) bool { return v.Stores[s].Writable }

// writableOrFull reports whether the drive would accept new chunks if it had free space.
func (v *View) writableOrFull(s StoreID) bool { return v.Stores[s].Writable || v.Stores[s].Full }
