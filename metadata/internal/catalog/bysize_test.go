package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// A part is narrow if it has a weaker scheme than its placement group, and must then be re-encoded. In a 5+1
// group, a part of 100 KiB that is stored as 4+1 is narrow, unless the group has BySize set. The index and
// re-encoding must agree on that, also after the group is split and in a backup.
func TestFewerDataChunksAreNarrowUnlessTheGroupSaysOtherwise(t *testing.T) {
	wide, reduced := layout.Scheme{Data: 5, Parity: 1}, layout.Scheme{Data: 4, Parity: 1}
	for _, bySize := range []bool{false, true} {
		b := newStockedBench(t)
		b.must(&RaiseVersion{To: txn.Version9})
		group := layout.Group{ID: 2, Epoch: 1, Slots: b.Groups[0].Slots, Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: wide, BySize: bySize}}
		add := &topology.AddGroups{Request: testRequest(70), Groups: []layout.Group{group}}
		if enc, err := EncodeCommand(add); err != nil || (enc.Needs == txn.Version9) != bySize {
			t.Errorf("BySize %t needs version %d, %v", bySize, enc.Needs, err)
		}
		b.must(add)
		b.must(&topology.SetClass{Request: testRequest(71), Class: layout.Class{Name: layout.StandardClass, Scheme: wide}})
		part := func(n layout.PartNumber, s layout.Scheme, in layout.GroupID, attempt uint64) objects.Part {
			p := testPart(n, 100<<10, b.attempt(attempt))
			p.Layout.Group, p.Layout.Scheme, p.Layout.Slots, p.Layout.Durable = in, s, p.Layout.Slots[:s.Total()], 1<<s.Total()-1
			return p
		}
		ref, small, narrow := b.open(1, "k"), part(1, reduced, 2, 1), part(2, layout.Scheme{Data: 3, Parity: 1}, 2, 2)
		b.must(commitOf(ref, small))
		b.must(commitOf(ref, narrow))
		b.must(b.split(72))
		pending := map[bool]int{false: 2, true: 1}[bySize]
		if got := b.rows(txn.RowPending); got != pending {
			t.Errorf("BySize %t: %d parts wait to be re-encoded, want %d", bySize, got, pending)
		}
		reencode := func(p objects.Part, to layout.Scheme, attempt uint64, accepted bool) {
			x := reencodeOf(ref.ID, p, b.attempt(attempt))
			if x.Layout = part(p.Number, to, 3, attempt).Layout; accepted {
				b.must(x)
			} else {
				b.want(x, txn.ErrInvalid)
			}
		}
		b.mustVerify()
		reencode(narrow, reduced, 3, bySize)
		reencode(small, b.Groups[3].ForPart(100<<10), 4, !bySize)
		if got := b.rows(txn.RowPending); got != pending-1 {
			t.Errorf("BySize %t: %d parts still wait to be re-encoded, want %d", bySize, got, pending-1)
		}
		b.mustVerify()
	}
}
