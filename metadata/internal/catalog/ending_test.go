package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

// A group that new parts go to no more ends a day later, when nothing can get into it any
// more: attempts from before may be committed until then, and later ones never.
func TestOldGroupsEnd(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	before := len(b.groups)
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&addGroups{Request: testRequest(70), Groups: []layout.Group{{
		ID: layout.GroupID(before), Epoch: 1, Slots: b.groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.now += 10
	b.apply()
	underWay := testPart(1, 5<<20, b.attempt(1))
	b.now += 10
	b.must(&setClass{testRequest(71), layout.Class{Name: layout.StandardClass, Scheme: pair}})
	b.now += 10
	b.apply()
	b.want(commitOf(ref, testPart(2, 5<<20, b.attempt(2))), ErrSlotsMoved) // nobody who knows the class places a part there
	b.must(commitOf(ref, underWay))

	all := &endGroups{Class: layout.StandardClass, Version: 1}
	for id := range before {
		all.Groups = append(all.Groups, layout.GroupID(id))
	}
	end := func(request uint64, change func(*endGroups)) *endGroups {
		x := *all
		x.Request = testRequest(request)
		change(&x)
		return &x
	}
	b.want(end(72, func(*endGroups) {}), ErrInvalid) // too early
	b.now += AttemptLifetime
	b.apply()
	b.want(end(73, func(x *endGroups) { x.Version = 0 }), ErrClassChanged)
	b.want(end(74, func(x *endGroups) { x.Groups = []layout.GroupID{layout.GroupID(before)} }), ErrInvalid) // parts go there
	may := map[layout.GroupID]bool{0: true, layout.GroupID(before): true}
	if err := keepNamed(b.db, b.groups, may); err != nil || len(may) != 1 {
		t.Errorf("of group 0, which has a part, and an empty one are left %v, %v", may, err)
	}
	b.must(&abortUpload{ref})
	for _, g := range b.queue() {
		b.must(&freeGarbage{[]FreedGarbage{b.freed(g, -1, 9)}})
	}
	b.must(end(75, func(*endGroups) {}))
	b.want(end(76, func(*endGroups) {}), ErrInvalid) // again
	b.want(&setClass{testRequest(77), layout.Class{Name: layout.StandardClass, Scheme: layout.Scheme{Data: 4, Parity: 2}, Version: 1}}, ErrInvalid)
	for _, g := range b.reborn().groups[:before] {
		if !g.Ended || len(g.Slots)+len(g.Moves) > 0 {
			t.Errorf("an ended group is %+v", g)
		}
	}
	if report, err := verify(backupOf(t, b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}

// Once a class is closed its old groups need not wait for a day: whatever is under way to
// them is refused, before and after they end, so that it is stored anew.
func TestOldGroupsOfAClosedClassEndAtOnce(t *testing.T) {
	b := newStockedBench(t)
	b.meta.format = formatOf(Version4)
	ref := b.open(1, "k")
	before := layout.GroupID(len(b.groups))
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&addGroups{Request: testRequest(70), Groups: []layout.Group{{
		ID: before, Epoch: 1, Slots: b.groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.want(&endGroups{testRequest(71), layout.StandardClass, 0, []layout.GroupID{before}}, ErrInvalid) // it is only being made
	b.want(&closeClass{testRequest(72), layout.StandardClass, 0}, ErrClassChanged)
	b.now += 10
	b.apply()
	underWay := testPart(1, 5<<20, b.attempt(1))
	b.must(&setClass{testRequest(73), layout.Class{Name: layout.StandardClass, Scheme: pair}})
	old := &endGroups{testRequest(74), layout.StandardClass, 2, []layout.GroupID{0}}
	b.want(&closeClass{testRequest(75), layout.StandardClass, 0}, ErrClassChanged)
	b.must(&closeClass{testRequest(76), layout.StandardClass, 1})
	b.want(commitOf(ref, underWay), ErrSlotsMoved)
	b.must(old)
	b.want(commitOf(ref, underWay), ErrSlotsMoved)
	b.want(&putObject{PutObject{Bucket: "b", Key: "o", ID: testUpload(77), Part: underWay}}, ErrSlotsMoved)
	if c := b.reborn().class(layout.StandardClass); c.Version != 2 || c.Since != 0 || c.Scheme != pair {
		t.Errorf("the class is %+v", c)
	}
	b.now += 10
	b.must(&setClass{testRequest(78), layout.Class{Name: layout.StandardClass, Scheme: pair, Paused: true, Version: 2}})
	b.want(commitOf(ref, testPart(2, 5<<20, b.attempt(2))), ErrSlotsMoved)
}

// What was refused because its group was old stays refused once the group is current again:
// the client has heard so, and may have sent other bytes since.
func TestARefusedAttemptDoesNotComeBackWithItsGroup(t *testing.T) {
	b := newStockedBench(t)
	b.meta.format = formatOf(Version4)
	ref, first := b.open(1, "k"), b.groups[0].Scheme
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&addGroups{Request: testRequest(70), Groups: []layout.Group{{
		ID: layout.GroupID(len(b.groups)), Epoch: 1, Slots: b.groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.now += 10
	b.apply()
	refused, heldUp := testPart(1, 5<<20, b.attempt(1)), testPart(2, 5<<20, b.attempt(2))
	b.must(&setClass{testRequest(73), layout.Class{Name: layout.StandardClass, Scheme: pair}})
	b.must(&closeClass{testRequest(76), layout.StandardClass, 1})
	b.want(commitOf(ref, refused), ErrSlotsMoved)
	b.must(&setClass{testRequest(78), layout.Class{Name: layout.StandardClass, Scheme: first, Version: 2}})
	b.want(commitOf(ref, refused), ErrSlotsMoved)
	b.must(commitOf(ref, heldUp))
	b = b.reborn()
	b.want(commitOf(ref, refused), ErrSlotsMoved)
}
