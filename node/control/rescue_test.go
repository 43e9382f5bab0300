package control

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// One slot moves when the first of three nodes has a slot in every group and goes silent, and
// nothing else is decided within the grace period.
func TestOneSlotMovesWhenNoGroupAcceptsUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 6)
		f.t.Members, f.t.Stores, f.unsettled = f.t.Members[:3], f.t.Stores[:3], true
		f.found(t, layout.Scheme{Data: 1, Parity: 1})
		for i := range f.t.Groups {
			f.t.Groups[i].Slots = []layout.StoreID{store(1), store(2 + i%2)}
		}
		f.silent[node(1)] = true
		f.run(t, time.Second)
		if len(f.moves) != 1 || f.held(1) != 31 || len(f.events) != 1 {
			t.Fatalf("after a second: moves %+v, events %+v", f.moves, f.events)
		}
		f.run(t, 9*time.Minute)
		if f.held(1) != 31 || len(f.t.Duties) > 0 {
			t.Errorf("the silent node holds %d slots; duties %+v", f.held(1), f.t.Duties)
		}
	})
}
