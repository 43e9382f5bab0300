package catalog

import (
	"reflect"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

func TestLayoutsDecodeInPlace(t *testing.T) {
	parts, err := maintenance.AllParts(newVariedBench(t).DB, nil, 1000)
	if err != nil || len(parts) == 0 {
		t.Fatal(len(parts), err)
	}
	got := layout.Layout{Slots: make([]uint8, txn.MaxSlots)}
	for _, p := range parts {
		b, err := codec.Encode(func(c *codec.Coder) { objects.CodeLayout(c, &p.Layout) })
		c := &codec.Coder{Decoding: true}
		allocs := testing.AllocsPerRun(1, func() {
			c.Buf = b
			maintenance.DecodeLayoutInPlace(c, &got)
		})
		want := p.Layout
		want.Slots = append([]uint8{}, want.Slots...)
		if err != nil || c.Err != nil || len(c.Buf) > 0 || allocs > 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("decoded %+v with %v allocations and %d bytes left, %v, %v; want %+v", got, allocs, len(c.Buf), err, c.Err, want)
		}
	}
}
