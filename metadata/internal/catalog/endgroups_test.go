package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// After a scheme change, the old placement groups receive no new parts. They can be ended a day later
// (txn.AttemptLifetime), when no part can be added to them any more. Until then, an upload that began before the
// change may still be committed. An upload that began after it never can.
func TestOldGroupsEnd(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	before := len(b.Groups)
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&topology.AddGroups{Request: testRequest(70), Groups: []layout.Group{{
		ID: layout.GroupID(before), Epoch: 1, Slots: b.Groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.now += 10
	b.apply()
	underWay := testPart(1, 5<<20, b.attempt(1))
	b.now += 10
	b.must(&topology.SetClass{Request: testRequest(71), Class: layout.Class{Name: layout.StandardClass, Scheme: pair}})
	b.now += 10
	b.apply()
	b.want(commitOf(ref, testPart(2, 5<<20, b.attempt(2))), txn.ErrSlotsMoved) // this upload began after the change
	b.must(commitOf(ref, underWay))

	all := &maintenance.EndGroups{Class: layout.StandardClass, Version: 1}
	for id := range before {
		all.Groups = append(all.Groups, layout.GroupID(id))
	}
	end := func(request uint64, change func(*maintenance.EndGroups)) *maintenance.EndGroups {
		x := *all
		x.Request = testRequest(request)
		change(&x)
		return &x
	}
	b.want(end(72, func(*maintenance.EndGroups) {}), txn.ErrInvalid) // too early
	b.now += txn.AttemptLifetime
	b.apply()
	b.want(end(73, func(x *maintenance.EndGroups) { x.Version = 0 }), txn.ErrClassChanged)
	b.want(end(74, func(x *maintenance.EndGroups) { x.Groups = []layout.GroupID{layout.GroupID(before)} }), txn.ErrInvalid) // this group receives the new parts
	may := map[layout.GroupID]bool{0: true, layout.GroupID(before): true}
	if err := maintenance.RemoveUsedGroups(b.DB, b.Groups, may); err != nil || len(may) != 1 {
		t.Errorf("of group 0, which has a part, and an empty one are left %v, %v", may, err)
	}
	b.must(&objects.AbortUpload{Ref: ref})
	for _, g := range b.queue() {
		b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(g, -1, 9)}})
	}
	b.must(end(75, func(*maintenance.EndGroups) {}))
	b.want(end(76, func(*maintenance.EndGroups) {}), txn.ErrInvalid) // the groups have already ended
	b.want(&topology.SetClass{Request: testRequest(77), Class: layout.Class{Name: layout.StandardClass, Scheme: layout.Scheme{Data: 4, Parity: 2}, Version: 1}}, txn.ErrInvalid)
	for _, g := range b.fromSnapshot().Groups[:before] {
		if !g.Ended || len(g.Slots)+len(g.Moves) > 0 {
			t.Errorf("an ended group is %+v", g)
		}
	}
	if report, err := verifyBytes(backupOf(t, b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}

// Once a storage class is closed, its old groups can be ended without waiting for a day. Uploads to them that are
// still in progress are refused, both before and after the groups end, and must be stored again in the new groups.
func TestOldGroupsOfAClosedClassEndAtOnce(t *testing.T) {
	b := newStockedBench(t)
	b.Meta.Format = txn.FormatOf(txn.Version4)
	ref := b.open(1, "k")
	before := layout.GroupID(len(b.Groups))
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&topology.AddGroups{Request: testRequest(70), Groups: []layout.Group{{
		ID: before, Epoch: 1, Slots: b.Groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.want(&maintenance.EndGroups{Request: testRequest(71), Class: layout.StandardClass, Version: 0, Groups: []layout.GroupID{before}}, txn.ErrInvalid) // this group is new, not old
	b.want(&maintenance.CloseClass{Request: testRequest(72), Class: layout.StandardClass, Version: 0}, txn.ErrClassChanged)
	b.now += 10
	b.apply()
	underWay := testPart(1, 5<<20, b.attempt(1))
	b.must(&topology.SetClass{Request: testRequest(73), Class: layout.Class{Name: layout.StandardClass, Scheme: pair}})
	old := &maintenance.EndGroups{Request: testRequest(74), Class: layout.StandardClass, Version: 2, Groups: []layout.GroupID{0}}
	b.want(&maintenance.CloseClass{Request: testRequest(75), Class: layout.StandardClass, Version: 0}, txn.ErrClassChanged)
	b.must(&maintenance.CloseClass{Request: testRequest(76), Class: layout.StandardClass, Version: 1})
	b.want(commitOf(ref, underWay), txn.ErrSlotsMoved)
	b.must(old)
	b.want(commitOf(ref, underWay), txn.ErrSlotsMoved)
	b.want(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "o", ID: testUpload(77), Part: underWay}}, txn.ErrSlotsMoved)
	if c := b.fromSnapshot().Class(layout.StandardClass); c.Version != 2 || c.Since != 0 || c.Scheme != pair {
		t.Errorf("the class is %+v", c)
	}
	b.now += 10
	b.must(&topology.SetClass{Request: testRequest(78), Class: layout.Class{Name: layout.StandardClass, Scheme: pair, Paused: true, Version: 2}})
	b.want(commitOf(ref, testPart(2, 5<<20, b.attempt(2))), txn.ErrSlotsMoved)
}

// A part that was refused because its group was old stays refused when the group is in use again. The client has
// been told that the upload failed, and may have uploaded other data since.
func TestARefusedAttemptDoesNotComeBackWithItsGroup(t *testing.T) {
	b := newStockedBench(t)
	b.Meta.Format = txn.FormatOf(txn.Version4)
	ref, first := b.open(1, "k"), b.Groups[0].Scheme
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&topology.AddGroups{Request: testRequest(70), Groups: []layout.Group{{
		ID: layout.GroupID(len(b.Groups)), Epoch: 1, Slots: b.Groups[0].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.now += 10
	b.apply()
	refused, heldUp := testPart(1, 5<<20, b.attempt(1)), testPart(2, 5<<20, b.attempt(2))
	b.must(&topology.SetClass{Request: testRequest(73), Class: layout.Class{Name: layout.StandardClass, Scheme: pair}})
	b.must(&maintenance.CloseClass{Request: testRequest(76), Class: layout.StandardClass, Version: 1})
	b.want(commitOf(ref, refused), txn.ErrSlotsMoved)
	b.must(&topology.SetClass{Request: testRequest(78), Class: layout.Class{Name: layout.StandardClass, Scheme: first, Version: 2}})
	b.want(commitOf(ref, refused), txn.ErrSlotsMoved)
	b.must(commitOf(ref, heldUp))
	b = b.fromSnapshot()
	b.want(commitOf(ref, refused), txn.ErrSlotsMoved)
}
