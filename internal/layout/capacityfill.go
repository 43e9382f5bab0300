package layout

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
)

// filling simulates how uploads fill the drives, in order to estimate capacity. It models Place, the function that
// chooses the placement group and the scheme for each upload. Place prefers the groups with the most writable
// slots. If some drives of the group are full, the upload gets a scheme with fewer shards than the group's full
// scheme.
//
// The simulation runs in phases. In each phase, the groups with the most writable slots receive all uploads, and
// the phase ends when one of their drives is full. The results accumulate in the embedded Usable.
type filling struct {
	Usable
	bytes SlotBytes // bytes that the simulation has added to each slot
	index map[DriveID]int32
	left  []float64 // free bytes of each drive; the field `index` gives each drive's position in this slice

	drives []DriveID
	groups []fillingGroup // the groups that accept new parts
}

type fillingGroup struct {
	*Group
	drives []int32 // for each slot, an index into filling.left, or emptySlot if the slot has no drive
	share  float64 // the group's fraction of the uploads in the current phase
}

// A drive counts as full when less than 1/fillPrecision (0.2%) of its initial free space is left. Drives that fill
// up at almost the same time then become full in the same phase, instead of needing one phase each.
const fillPrecision = 500

// unlimited is the value for fillGroups's argument `limit` that makes it continue until no group accepts uploads.
const unlimited = math.MaxFloat64

// fillGroups simulates uploading up to `limit` bytes of objects to the groups. `space` holds the free bytes of
// each drive. `shared` says which drives are on the same file system; those drives draw on the same free space.
func fillGroups(groups []Group, space map[DriveID]int64, shared sharedSpaces, limit float64) *filling {
	f := newFilling(groups, space, shared)
	for payload := 0.0; payload < limit; {
		scheme, full, ok := f.share()
		if !ok {
			break
		}
		rates := f.rates(scheme)
		added, first := limit-payload, -1
		for i, rate := range rates {
			if rate > 0 && f.left[i]/rate < added {
				added, first = f.left[i]/rate, i
			}
		}
		if first >= 0 && f.Smallest.IsZero() {
			f.Smallest = f.drives[first]
		}
		f.record(added / float64(scheme.Data))
		for i, rate := range rates {
			f.Raw += int64(added * rate)
			if f.left[i] -= added * rate; rate > 0 && (i == first || f.left[i] < float64(space[f.drives[i]])/fillPrecision) {
				f.left[i] = 0
			}
		}
		if payload += added; full {
			f.FullSchemeRaw = f.Raw
		}
		f.Payload = int64(payload)
	}
	f.Stranded = max(f.Stranded-f.FullSchemeRaw, 0)
	return f
}

func newFilling(groups []Group, space map[DriveID]int64, shared sharedSpaces) *filling {
	f := &filling{bytes: NewSlotBytes(groups), index: map[DriveID]int32{{}: emptySlot}}
	add := func(s DriveID) int32 {
		if _, known := f.index[s]; !known {
			f.index[s] = int32(len(f.drives))
			f.drives, f.left = append(f.drives, s), append(f.left, float64(max(space[s], 0)))
			f.Stranded += max(space[s], 0)
		}
		return f.index[s]
	}
	first := map[string]DriveID{}
	for _, s := range slices.SortedFunc(maps.Keys(space), func(a, b DriveID) int { return bytes.Compare(a[:], b[:]) }) {
		if name := shared[s]; name != "" && space[s] > 0 {
			first[name] = cmp.Or(first[name], s)
			f.index[s] = add(first[name])
		}
		add(s)
	}
	for i, g := range groups {
		if g.Old {
			continue
		}
		drives := make([]int32, len(g.Slots))
		for slot, s := range g.Slots {
			drives[slot] = add(s)
		}
		f.groups = append(f.groups, fillingGroup{Group: &groups[i], drives: drives})
	}
	return f
}

// share starts a phase by setting each group's share of the uploads. It returns the scheme that the uploads get,
// and whether that is the groups' full scheme. ok is false if no group accepts uploads.
//
// Place starts at a random position in the list of groups, and goes forward until it reaches one of the groups
// with the most writable slots. Each of those groups is therefore chosen if Place starts at that group, or at any
// group between it and the previous such group. Its share is proportional to the number of those starting
// positions.
func (f *filling) share() (scheme Scheme, full, ok bool) {
	counts, most, last := make([]int, len(f.groups)), 0, 0
	for i, g := range f.groups {
		drives := 0
		for _, d := range g.drives {
			if d == emptySlot {
				counts[i]++
			} else if f.left[d] > 0 {
				counts[i]++
				drives++
			}
		}
		if drives == 0 {
			counts[i] = 0
		}
		if counts[i] >= most {
			most, last = counts[i], i
		}
	}
	if most == 0 {
		return scheme, false, false
	}
	previous := last - len(f.groups)
	for i := range f.groups {
		if f.groups[i].share = 0; counts[i] == most {
			f.groups[i].share, previous = float64(i-previous)/float64(len(f.groups)), i
		}
	}
	scheme, ok = schemeFor(f.groups[last].Scheme, most, false)
	return scheme, most == len(f.groups[last].drives), ok
}

// rates returns how many bytes are written to each drive per byte of uploaded objects.
func (f *filling) rates(scheme Scheme) []float64 {
	rates := make([]float64, len(f.left))
	f.eachSlot(func(g *fillingGroup, slot int) { rates[g.drives[slot]] += g.share / float64(scheme.Data) })
	return rates
}

// record adds the uploads of a phase to f.bytes. chunkBytes is their payload divided by the number of data shards.
// Each slot that receives uploads gets its group's share of chunkBytes.
func (f *filling) record(chunkBytes float64) {
	f.eachSlot(func(g *fillingGroup, slot int) { f.bytes[g.ID][slot] += int64(g.share * chunkBytes) })
}

// eachSlot visits the slots that get uploads in this phase.
func (f *filling) eachSlot(visit func(g *fillingGroup, slot int)) {
	for i := range f.groups {
		g := &f.groups[i]
		for slot, d := range g.drives {
			if g.share > 0 && d != emptySlot && f.left[d] > 0 {
				visit(g, slot)
			}
		}
	}
}
