package layout

import "slices"

// Tally counts parts that have the same group, scheme, slots and durable chunks, and are either all small or all
// large. Small means at most SmallPartSize bytes. Such parts survive the same failures.
type Tally struct {
	// Layout is what the parts have in common. Its Attempt and Size are zero, and the order of its chunks is not
	// significant. Its group may have been split since, so use Current to look the group up.
	Layout     Layout
	Parts      int64
	Bytes      int64 // the sum of the parts' sizes
	ChunkBytes int64 // the sum of their chunk sizes in any one of their slots
	Overhead   int64 // how much of Bytes was added by encryption
}

// TallyOf returns the tally of one part, without its Overhead.
func TallyOf(l Layout) Tally {
	t := Tally{Layout: l, Parts: 1, Bytes: l.Size, ChunkBytes: l.Scheme.ChunkSize(l.Size)}
	t.Layout.Attempt, t.Layout.Size = AttemptID{}, 0
	return t
}

// Current calls visit for each group that now holds some of the parts, with that group's share of the tally. It
// skips groups that have ended, are not in groups, or lack one of the tally's slots.
//
// If the group was split in two, the tally does not say which half has which part, so it is divided evenly. The
// shares add up to the whole. A half whose share is zero is still visited, because it may have a part.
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
// It assumes that all parts have the average size. The estimate is too low if a few large parts raise the average
// of many small ones, because small parts get fewer data chunks and so more overhead.
func (t Tally) BytesUnder(s Scheme) int64 {
	if t.Parts == 0 {
		return 0
	}
	size, larger := t.Bytes/t.Parts, t.Bytes%t.Parts
	s = Purpose{Scheme: s, BySize: true}.ForPart(size)
	return int64(s.Total()) * ((t.Parts-larger)*s.ChunkSize(size) + larger*s.ChunkSize(size+1))
}
