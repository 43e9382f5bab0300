package layout

import (
	"fmt"
	"slices"
)

// Group is a placement group: a fixed, ordered list of stores, its slots.
type Group struct {
	ID    GroupID
	Epoch uint32    // grows when a slot changes hands
	Slots []StoreID // holder of each slot
	Moves []Move    // by slot, how it came to its holder; nil if no slot ever changed hands
	Past  []Past    // of unsettled slots that moved on, who held them before the former holder
	Purpose
	// Old says that the class of the group has another scheme by now: what is there stays
	// readable, and new parts go elsewhere.
	Old bool
	// Halves is the ID of the first of the two groups that replaced this one in a split, and the
	// second has the next ID. It is 0 if the group was not split.
	Halves GroupID
}

// HasEmpty reports whether a slot of the group has no store yet.
func (g Group) HasEmpty() bool { return slices.Contains(g.Slots, StoreID{}) }

// WriteQuorum is how many chunks of an attempt under a scheme must be durable before a
// record may name it: the scheme's write quorum. In a group that began with too few
// stores that is as many as it takes to read, until each slot has had its store.
func (g Group) WriteQuorum(s Scheme, attempt AttemptID) int {
	if g.HasEmpty() || g.Filled > 0 && attempt.Began() <= g.Filled {
		return int(s.Data)
	}
	return s.WriteQuorum()
}

// Check reports a layout that no record may carry: one that contradicts itself, has a
// slot that the group lacks, or fewer durable chunks than the write quorum. Errors wrap
// ErrBadLayout.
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

// Past is a store that held a slot and may still have chunks nobody else has.
type Past struct {
	Slot  uint8
	Store StoreID
}

// Move is the last time a slot changed hands.
type Move struct {
	// Former is the store that held the slot before, and may still be the only
	// one with its chunks, or some of them; zero once the holder has them all. After a
	// restore it may be any that was found to have them. Of a slot that nobody had it is
	// the holder itself.
	Former StoreID
	Epoch  uint32       // of the group since then; 0 if the slot never changed hands
	At     RegistryTime // when it did
	// Settled is when the holder had all chunks, 0 if it has not.
	Settled RegistryTime
}

// Move returns how a slot came to its holder; the zero Move if it always was
// its.
func (g Group) Move(slot uint8) Move {
	if int(slot) >= len(g.Moves) {
		return Move{}
	}
	return g.Moves[slot]
}

// Unsettled reports whether chunks of a slot may still be with its former
// holders only.
func (g Group) Unsettled(slot uint8) bool { return !g.Move(slot).Former.IsZero() }

// Filling reports whether the holder of a slot is the first it has, and may lack chunks that
// were there before: nobody else has them.
func (g Group) Filling(slot uint8) bool {
	return g.Unsettled(slot) && g.Moves[slot].Former == g.Slots[slot]
}

// Formers are the stores that may have chunks of a slot which its holder has not:
// none if it is settled, else all that held it since it was.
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

// Origin returns the store that held a slot when it was last settled. If it is intact, it has all the
// chunks from before the move. It is the holder if the slot is settled, or has returned to it.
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

// NodeState is what one node believes about another at one moment. It is a
// hint: it decides where to try first, never what is true.
type NodeState struct {
	ID    NodeID
	Name  string // the operator's name for the node
	Zone  string // failure domain
	Alive bool
}

// StoreState is what one node believes about a store at one moment; a hint.
type StoreState struct {
	ID    StoreID
	Node  NodeID
	Alive bool // its node seems alive and has it, and it does not fail: read here first
	// An alive store is one of these, or fenced.
	Writable bool // takes new chunks
	Full     bool // takes none for want of room; all else is well
}

// View is an immutable snapshot of the cluster as one node sees it. Whoever
// holds a View may read it for as long as it likes; changes make a new View.
type View struct {
	Self   NodeID
	Nodes  map[NodeID]NodeState
	Stores map[StoreID]StoreState
	Groups []Group // ascending ID, dense from 0

	Topology uint64 // version of what the registry says in it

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

// Holding counts the nodes whose stores hold slots.
func (v *View) Holding() int {
	return Holding(v.Groups, func(s StoreID) NodeID { return v.Stores[s].Node })
}

// Holding counts the nodes whose stores hold slots of groups.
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

// Writable reports whether the View believes that the store takes new chunks.
func (v *View) Writable(s StoreID) bool { return v.Stores[s].Writable }

// writableWithRoom reports whether the store would take new chunks if it had room.
func (v *View) writableWithRoom(s StoreID) bool { return v.Stores[s].Writable || v.Stores[s].Full }
