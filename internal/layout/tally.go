package layout

import "slices"

// Tally holds the totals for a set of parts that survive the same drive failures. The parts have the same group
// and scheme, use the same slots, and have their durable chunks in the same slots.
//
// The registry also keeps parts of up to SmallPartSize bytes in separate tallies from larger parts, so one Tally
// never mixes the two. No field says which kind a Tally has; the average size, Bytes/Parts, shows it.
type Tally struct {
	// Layout is what the parts have in common. Its Attempt and Size are zero. It says which slots the parts use,
	// but not which chunk index is in which slot, because that differs between the parts. Its group may have been
	// split since the parts were written, so use Current to look the group up.
	Layout     Layout
	Parts      int64
	Bytes      int64 // the sum of the parts' sizes
	ChunkBytes int64 // the bytes that the parts occupy in each of their slots, where each part has one chunk
	Overhead   int64 // how much of Bytes was added by encryption
}

// TallyOf returns the tally of one part, without its Overhead.
func TallyOf(l Layout) Tally {
	t := Tally{Layout: l, Parts: 1, Bytes: l.Size, ChunkBytes: l.Scheme.ChunkSize(l.Size)}
	t.Layout.Attempt, t.Layout.Size = AttemptID{}, 0
	return t
}

// Current calls visit for each group that now holds some of the parts, with that group's share of the tally. It
// skips a group that is no longer in use (Ended), is not in groups, or has too few slots for the tally's layout.
//
// If the group was split in two, the tally does not say which half has which part, so it is divided evenly between
// the halves. The shares add up to the original tally. A half whose share rounds down to zero is still visited,
// because it may actually hold some of the parts.
func (t Tally) Current(groups []Group, visit func(Group, Tally)) {
	if int64(t.Layout.Group) >= int64(len(groups)) {
		return
	}
	g := &groups[t.Layout.Group]
	if !g.IsSplit() {
		if !g.Ended && !slices.ContainsFunc(t.Layout.Slots, func(slot uint8) bool { return int(slot) >= len(g.Slots) }) {
			visit(*g, t)
		}
		return
	}
	first := Tally{t.Layout, t.Parts / 2, t.Bytes / 2, t.ChunkBytes / 2, t.Overhead / 2}
	second := Tally{t.Layout, t.Parts - first.Parts, t.Bytes - first.Bytes, t.ChunkBytes - first.ChunkBytes, t.Overhead - first.Overhead}
	first.Layout.Group, second.Layout.Group = g.Halves, g.Halves+1
	first.Current(groups, visit)
	second.Current(groups, visit)
}

// BytesUnder estimates the total size of the parts' chunks if they were re-encoded into a new group of scheme s.
// It assumes that all parts have the average size. In a new group, smaller parts get fewer data chunks but the
// same parity, so they need more space per byte. The estimate is therefore too low if many smaller parts are mixed
// with a few large ones that raise the average.
func (t Tally) BytesUnder(s Scheme) int64 {
	if t.Parts == 0 {
		return 0
	}
	size, larger := t.Bytes/t.Parts, t.Bytes%t.Parts
	s = Purpose{Scheme: s, BySize: true}.ForPart(size)
	return int64(s.Total()) * ((t.Parts-larger)*s.ChunkSize(size) + larger*s.ChunkSize(size+1))
}
