package layout

import (
	"maps"
	"testing"
)

// splitTwice returns a view in which group 0 is split into 1 and 2, and group 2 into 3 and 4. The drive in slot s
// of group i has the ID {i, s}.
func splitTwice() *View {
	v := &View{Groups: make([]Group, 5), Drives: map[DriveID]DriveStatus{}}
	for i := range v.Groups {
		g := &v.Groups[i]
		g.ID, g.Scheme = GroupID(i), Scheme{Data: 1, Parity: 1}
		if g.Halves = map[int]GroupID{0: 1, 2: 3}[i]; g.IsSplit() {
			g.Ended = true
			continue
		}
		for slot := range byte(2) {
			g.Slots = append(g.Slots, DriveID{byte(i), slot})
			v.Drives[g.Slots[slot]] = DriveStatus{Alive: true}
		}
	}
	return v
}

func TestTalliesFollowSplits(t *testing.T) {
	v := splitTwice()
	delete(v.Drives, DriveID{3, 0})
	l := Layout{Scheme: Scheme{Data: 1, Parity: 1}, Slots: []uint8{0, 1}, Durable: 0b11}
	for parts, want := range map[int64]map[int]int64{1: {0: 1}, 400: {0: 100, 1: 300}, 403: {0: 102, 1: 301}} {
		tally := Tally{Layout: l, Parts: parts, Bytes: 10 * parts, ChunkBytes: 10 * parts}
		census, bytes := Census{}, NewSlotBytes(v.Groups)
		census.Add(tally)
		bytes.Add(v.Groups, tally)
		if got := census.BySpare(v); !maps.Equal(got, want) {
			t.Errorf("%d parts by spare: %v, want %v", parts, got, want)
		}
		if bytes[1][0] != 5*parts || bytes[3][0]+bytes[4][0] != 5*parts || bytes[4][0]-bytes[3][0] > 1 {
			t.Errorf("%d parts take %v", parts, bytes)
		}
	}
	for _, impossible := range []Layout{{Group: 5, Slots: []uint8{0}}, {Group: 1, Slots: []uint8{2}}} {
		TallyOf(impossible).Current(v.Groups, func(g Group, _ Tally) { t.Errorf("%+v is in group %d", impossible, g.ID) })
	}
}

func TestBytesUnderAnotherScheme(t *testing.T) {
	to := Scheme{Data: 4, Parity: 2}
	for _, sizes := range [][]int64{{1, 700, BlockSize}, {BlockSize + 1, BlockSize + 1}, {BlockSize + 1, 5<<20 + 3, 1 << 30}} {
		var tally Tally
		var want int64
		for _, size := range sizes {
			tally.Parts, tally.Bytes = tally.Parts+1, tally.Bytes+size
			want += int64((Purpose{Scheme: to}).ForPart(size).Total()) * (Purpose{Scheme: to}).ForPart(size).ChunkSize(size)
		}
		if got := tally.BytesUnder(to); max(got-want, want-got) > 6*tally.Parts || sizes[1] <= BlockSize+1 && got != want {
			t.Errorf("sizes %v: %d bytes, want %d", sizes, got, want)
		}
	}
}
