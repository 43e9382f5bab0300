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
	Slots []DriveID // holder of each slot
	Moves []Move    // the last reassignment of each slot; nil if there has been none
	Past  []Past    // earlier holders of slots that were reassigned again before they were settled, oldest first
	Purpose
	// Old is true if the group has been replaced, because the cluster changed to another scheme or the group was
	// split. New parts go to other groups, but existing parts stay readable.
	Old bool
	// Halves is set when the group is split into two new groups. Those groups have the IDs Halves and Halves+1.
	// Halves is 0 if the group was not split.
	Halves GroupID
}

// HasEmpty reports whether the group has a slot without a drive. Such slots exist in a cluster that started with a
// single drive.
func (g Group) HasEmpty() bool { return slices.Contains(g.Slots, DriveID{}) }

// WriteQuorum returns how many chunks of an attempt with scheme s must be durable before a part record may
// reference them. Normally that is the scheme's write quorum. However, no chunk can be written to an empty slot.
// So if the group has an empty slot, or had one when the attempt began, the quorum is only the number of chunks
// needed to read the part.
func (g Group) WriteQuorum(s Scheme, attempt AttemptID) int {
	if g.HasEmpty() || g.Filled > 0 && attempt.Began() <= g.Filled {
		return int(s.Data)
	}
	return s.WriteQuorum()
}

// Check returns an error that wraps ErrBadLayout if l must not be recorded for a part in this group. That is the
// case if l:
//
//   - is inconsistent in itself;
//   - has the scheme SingleCopy (1+0, no redundancy) although the group has another scheme;
//   - uses a slot that the group lacks; or
//   - has fewer durable chunks than the write quorum.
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

// Past records an earlier holder of a slot that was reassigned more than once without being settled in between.
// Move.Former names only the most recent former holder, but an earlier one may also still have the only copy of
// some of the slot's chunks.
type Past struct {
	Slot  uint8
	Store DriveID
}

// Move describes the last reassignment of a slot.
type Move struct {
	// Former is the drive that held the slot before, and may still have the only copy of some chunks. It is zero
	// once the slot is settled. There are two special cases:
	//
	//   - If the slot was empty before, Former is the new holder itself.
	//   - After the registry is restored from a backup, Former may be any drive on which a scan found chunks of
	//     the slot. The slot may have moved to that drive after the backup was taken.
	Former DriveID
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

// Formers returns the former holders of a slot: the drives that have held it since it was last settled. They may
// have chunks that the current holder lacks. Formers returns nil if the slot is settled or was empty before.
func (g Group) Formers(slot uint8) []DriveID {
	if !g.Unsettled(slot) || g.Filling(slot) {
		return nil
	}
	formers := []DriveID{g.Move(slot).Former}
	for _, p := range g.Past {
		if p.Slot == slot && p.Store != g.Slots[slot] && p.Store != formers[0] {
			formers = append(formers, p.Store)
		}
	}
	return formers
}

// Origin returns the drive that held a slot when the slot was last settled. If that drive is intact, it has all
// the chunks that were written before the slot moved away from it. The origin is the current holder if the slot is
// settled, was empty before, or has been moved back.
func (g Group) Origin(slot uint8) DriveID {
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
