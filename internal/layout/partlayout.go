package layout

import (
	"errors"
	"fmt"
	"math/bits"
)

// ErrBadLayout means that a Layout is inconsistent, or is not valid for its group.
var ErrBadLayout = errors.New("malformed layout")

// GroupID identifies a placement group.
type GroupID uint32

// Layout says where the chunks of a part are stored. It is written when the part is committed. Afterwards, healing
// can set more bits in Durable, and re-encoding replaces the whole layout.
type Layout struct {
	Attempt AttemptID
	Scheme  Scheme
	Size    int64   // payload bytes of the part
	Group   GroupID // group whose slots hold the chunks
	Slots   []uint8 // Slots[i] is the slot that holds chunk i; there are Scheme.Total() elements, all different
	Durable uint32  // bit i is set if chunk i was durable when the part was committed, or has been healed since
}

// Chunk returns the ID of chunk i.
func (l Layout) Chunk(i int) ChunkID { return ChunkID{Attempt: l.Attempt, Index: uint8(i)} }

// IsDurable reports whether chunk i was durable when the part was committed, or
// has been healed since.
func (l Layout) IsDurable(i int) bool { return l.Durable&(1<<i) != 0 }

// DurableCount returns the number of chunks for which IsDurable is true.
func (l Layout) DurableCount() int { return bits.OnesCount32(l.Durable) }

// Validate returns an error that wraps ErrBadLayout if the layout is inconsistent, for example if slots are
// missing or repeated. It does not check that the layout fits its group or meets the write quorum; Group.Check
// does that.
func (l Layout) Validate() error {
	if l.Size == 0 && l.Scheme == (Scheme{}) && len(l.Slots) == 0 && l.Durable == 0 {
		return nil // an empty part has no chunks
	}
	if err := l.Scheme.ValidateStored(); err != nil {
		return fmt.Errorf("%w: %w", ErrBadLayout, err)
	}
	var seen [256]bool
	for _, s := range l.Slots {
		if seen[s] {
			return fmt.Errorf("%w: slot %d twice", ErrBadLayout, s)
		}
		seen[s] = true
	}
	switch total := l.Scheme.Total(); {
	case l.Size <= 0:
		return fmt.Errorf("%w: size %d", ErrBadLayout, l.Size)
	case len(l.Slots) != total:
		return fmt.Errorf("%w: %d slots for scheme %s", ErrBadLayout, len(l.Slots), l.Scheme)
	case uint64(l.Durable) >= 1<<total:
		return fmt.Errorf("%w: durable mask %#x for scheme %s", ErrBadLayout, l.Durable, l.Scheme)
	}
	return nil
}
