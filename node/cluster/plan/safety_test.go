package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// bench is a cluster of eight nodes with one drive each, of which the first five vote. It has one group of 4+2 with
// one part. Chunk i is in slot i, on drive i.
type bench struct {
	Facts
	part    metadata.OwnedPart
	garbage []metadata.Garbage
	chunks  map[[2]int]Presence // by drive and chunk
	older   bool                // the nodes cannot locate chunks
}

const benchPartSize = 1 << 20

func driveID(i int) layout.DriveID { return layout.DriveID{1, byte(i)} }
func nodeID(i int) layout.NodeID   { return layout.NodeID{1, byte(i)} }

// change puts a bench into some state.
type change func(*bench)

func newBench(changes ...change) *bench {
	scheme := layout.Scheme{Data: 4, Parity: 2}
	b := &bench{chunks: map[[2]int]Presence{}}
	b.Groups = []layout.Group{{Purpose: layout.Purpose{Scheme: scheme}, Moves: make([]layout.Move, 6)}}
	b.part.Upload = layout.NewUploadID()
	b.part.Layout = layout.Layout{Scheme: scheme, Size: benchPartSize, Slots: []uint8{0, 1, 2, 3, 4, 5}, Durable: 1<<6 - 1}
	for i := range 8 {
		d := admin.Store{ID: driveID(i), Dir: "/d", State: admin.StoreUp, Duty: "in", CapacityBytes: 1 << 30, FreeBytes: 1 << 30}
		if i < 6 {
			b.Groups[0].Slots, b.chunks[[2]int{i, i}], d.Slots = append(b.Groups[0].Slots, d.ID), Present, 1
		}
		b.Nodes = append(b.Nodes, admin.Node{ID: nodeID(i), Name: fmt.Sprint("n", i), Alive: true, AppliedIndex: new(uint64), Stores: []admin.Store{d}})
	}
	for _, apply := range changes {
		apply(b)
	}
	b.Members, b.Leader = admin.MemberList{Members: b.members()}.Facts(b.Nodes)
	b.Uploads = b.view()
	b.Tallies, b.Parts, b.Locate = []layout.Tally{layout.TallyOf(b.part.Layout)}, b, b.locate
	return b
}

func (b *bench) AllParts(*metadata.OwnedPart, int) ([]metadata.OwnedPart, error) {
	return []metadata.OwnedPart{b.part}, nil
}

func (b *bench) Garbage(after *metadata.Garbage, _ int) ([]metadata.Garbage, error) {
	if after != nil {
		return nil, nil
	}
	return b.garbage, nil
}

func (b *bench) locate(_ context.Context, id layout.DriveID, chunks []layout.ChunkID) (response []Presence, err error) {
	if b.older {
		return nil, errors.New("unknown service")
	}
	for _, c := range chunks {
		response = append(response, b.chunks[[2]int{int(id[1]), int(c.Index)}])
	}
	return response, nil
}

func eachDrive(drives []int, do func(*admin.Store)) change {
	return func(b *bench) {
		for _, i := range drives {
			do(&b.Nodes[i].Stores[0])
		}
	}
}

func down(drives ...int) change {
	return eachDrive(drives, func(s *admin.Store) { s.State = admin.StoreDown })
}

func fenced(drives ...int) change {
	return eachDrive(drives, func(s *admin.Store) { s.State = admin.StoreFenced })
}

func full(drives ...int) change { return eachDrive(drives, func(s *admin.Store) { s.Full = true }) }
func dead(drives ...int) change { return eachDrive(drives, func(s *admin.Store) { s.Duty = "dead" }) }

func unchecked(drives ...int) change {
	return eachDrive(drives, func(s *admin.Store) { s.Unchecked = true })
}

func stores(drive, chunk int, p Presence) change {
	return func(b *bench) { b.chunks[[2]int{drive, chunk}] = p }
}

func skipped(chunk int) change {
	return func(b *bench) {
		b.part.Layout.Durable &^= 1 << chunk
		stores(chunk, chunk, Absent)(b)
	}
}

// moving reassigns a slot, but does not copy its chunk.
func moving(slot, to int) change {
	return func(b *bench) { b.Groups[0].Moves[slot].Former, b.Groups[0].Slots[slot] = driveID(slot), driveID(to) }
}

func healingBlocked(node int) change {
	return func(b *bench) { b.Nodes[node].Heal = &admin.Heal{Left: 3} }
}

func corrupt(chunk int) change {
	return func(b *bench) {
		b.Nodes[chunk].Stores[0].DamagedChunks = 1
		stores(chunk, chunk, Damaged)(b)
	}
}

func hung(drive int) change {
	return func(b *bench) { b.Unresponsive = append(b.Unresponsive, driveID(drive)) }
}

func deleted(b *bench)      { b.garbage = []metadata.Garbage{{Upload: b.part.Upload}} }
func olderRelease(b *bench) { b.older = true }

func split(b *bench) {
	first, second := b.Groups[0], b.Groups[0]
	first.ID, second.ID = 1, 2
	b.Groups = []layout.Group{{Purpose: first.Purpose, Halves: first.ID, Old: true}, first, second}
	b.Groups[0].Ended = true
}

func asCopies(b *bench) {
	b.part.Layout = layout.Layout{Scheme: layout.Scheme{Data: 1, Parity: 2}, Size: 1, Slots: []uint8{0, 1, 2}, Durable: 0b111}
}

func hasProblem(got, want string) bool {
	return (got == "") == (want == "") && strings.Contains(got, want)
}

func TestWhatStaysReadable(t *testing.T) {
	const unreadable = "1 part would be unreadable"
	for _, tc := range []struct {
		name    string
		state   []change
		gone    []int
		spare   int
		problem string
	}{
		{"one", nil, []int{0}, 1, ""},
		{"two", nil, []int{0, 5}, 0, ""},
		{"three", nil, []int{0, 1, 5}, -1, unreadable},
		{"three, of an older release", []change{olderRelease}, []int{0, 1, 5}, -1, unreadable},
		{"three that the part does not need", []change{asCopies}, []int{0, 1, 5}, 0, ""},
		{"three, of a deleted part", []change{deleted}, []int{0, 1, 5}, 0, ""},
		{"another is down", []change{down(4)}, []int{0, 1}, -1, "also offline: n4:/d"},
		{"another is fenced", []change{fenced(4)}, []int{0, 1}, 0, ""},
		{"another hangs", []change{hung(4)}, []int{0, 1}, 0, safety.NotChecked},
		{"already unreadable", []change{down(3, 4, 5)}, []int{0}, -2, ""},
		{"a skipped chunk", []change{skipped(0)}, []int{5}, 0, ""},
		{"a skipped chunk of a drive that goes", []change{skipped(0)}, []int{0, 5}, 0, ""},
		{"a skipped chunk of a drive that stays", []change{skipped(0)}, []int{1, 5}, -1, "not healed yet"},
		{"a skipped copy", []change{asCopies, skipped(0)}, []int{1, 2}, -1, "not healed yet"},
		{"a skipped chunk in a split group", []change{skipped(0), split}, []int{1, 5}, -1, unreadable},
		{"a move between two that stay", []change{moving(4, 6), olderRelease}, []int{0, 1}, 0, ""},
		{"the source of a move", []change{moving(4, 6)}, []int{0, 1, 4}, -1, unreadable},
		{"the source, after the copy", []change{moving(4, 6), stores(6, 4, Present)}, []int{0, 1, 4}, 0, ""},
		{"the target of a move, which may get the chunk first", []change{moving(4, 6)}, []int{0, 1, 6}, 0, safety.NotChecked},
		{"the target, and a skipped chunk", []change{moving(4, 6), skipped(0)}, []int{1, 6}, 0, safety.NotChecked},
		{"the target, and one to spare", []change{moving(4, 6), skipped(0)}, []int{6}, 0, ""},
		{"the target, which is fenced", []change{moving(4, 6), fenced(6)}, []int{0, 1, 6}, 0, ""},
		{"the target, of an unreadable part", []change{moving(4, 6), down(0, 1, 2)}, []int{6}, -2, ""},
		{"the target, which has a new part", []change{moving(4, 6), stores(4, 4, Absent), stores(6, 4, Present)}, []int{0, 1, 6}, -1, unreadable},
		{"the target, of an older release", []change{moving(4, 6), olderRelease}, []int{0, 1, 6}, 0, safety.NotChecked},
		{"a drive came back whole", []change{unchecked(4)}, []int{0, 1}, 0, ""},
		{"a drive came back empty", []change{unchecked(4), stores(4, 4, Absent)}, []int{0, 1}, -1, unreadable},
		{"a damaged chunk", []change{healingBlocked(4), stores(4, 4, Unknown)}, []int{0, 1}, 0, safety.NotChecked},
		{"a corrupt chunk", []change{corrupt(4)}, []int{0, 1}, -1, unreadable},
		{"a corrupt chunk, and one to spare", []change{corrupt(4)}, []int{0}, 0, ""},
		{"two corrupt chunks, perhaps in different stripes", []change{corrupt(4), corrupt(5)}, []int{0}, 0, safety.NotChecked},
		{"damage to other parts", []change{healingBlocked(4)}, []int{0, 1}, 0, ""},
	} {
		var loss safety.Loss
		for _, i := range tc.gone {
			loss.Drives = append(loss.Drives, driveID(i))
		}
		got, err := newBench(tc.state...).Without(t.Context(), loss)
		if err != nil || got.Spare != tc.spare || !hasProblem(got.Problem, tc.problem) || got.Unchecked != (tc.problem == safety.NotChecked) {
			t.Errorf("%s: %+v, %v; want %d spare and problem %q", tc.name, got, err, tc.spare, tc.problem)
		}
	}
}

// longList has full pages of empty parts before the part of the bench.
type longList struct {
	*bench
	pages int
	read  func()
}

func (l *longList) AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error) {
	if l.read(); l.pages == 0 {
		return l.bench.AllParts(after, limit)
	}
	l.pages--
	return slices.Repeat([]metadata.OwnedPart{{}}, limit), nil
}

func TestAnUnfinishedSearchIsNeitherSafeNorUnreadable(t *testing.T) {
	b, loss := newBench(), safety.Loss{Drives: []layout.DriveID{driveID(0), driveID(1), driveID(2)}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b.Parts = &longList{b, 3, func() {}}
	if got, err := b.Without(ctx, loss); err != nil || got.Unreadable != 1 {
		t.Errorf("with enough time: %+v, %v", got, err)
	}
	b.Parts = &longList{b, 3, cancel}
	if got, err := b.Without(ctx, loss); err != nil || !got.Unchecked || got.AllReadable || got.Spare != 0 ||
		!strings.HasPrefix(got.Problem, safety.NotChecked) {
		t.Errorf("with time for one page: %+v, %v", got, err)
	}
}

func TestADriveThatReturnsDuringALookStillCountsAsDown(t *testing.T) {
	up, returned := layout.DriveID{1}, layout.DriveID{2}
	later := &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{up: {Alive: true}, returned: {Alive: true, Writable: true}}}
	v := AsReported(later, []admin.Node{{Stores: []admin.Store{{ID: up, State: admin.StoreUp}, {ID: returned, State: admin.StoreDown}}}})
	if !v.Drives[up].Alive || v.Drives[returned].Alive || v.Writable(returned) || !later.Drives[returned].Alive {
		t.Errorf("drives %+v; the original view has %+v", v.Drives, later.Drives)
	}
}

// DiscardedParts answers as a registry whose index is incomplete.
func (*bench) DiscardedParts([]metadata.OwnedPart) ([]bool, bool, error) { return nil, false, nil }

func announced(nodes ...int) change {
	return func(b *bench) {
		for _, i := range nodes {
			b.Nodes[i].MaintenanceUntil = time.Unix(1, 0)
		}
	}
}
