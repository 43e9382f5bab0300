package plan

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestASilentNodeIsNotTakenForAFullOne(t *testing.T) {
	got := withUnknownSpace([]admin.Node{
		{Name: "full", AppliedIndex: new(uint64), Stores: []admin.Store{{State: admin.StoreUp}}},
		{Name: "offline", Stores: []admin.Store{{State: admin.StoreDown}}},
		{Name: "silent", Stores: []admin.Store{{State: admin.StoreUp}}},
		{Name: "starting", AppliedIndex: new(uint64), Stores: []admin.Store{{State: admin.StoreUp, FreeBytes: -1}}},
	})
	if want := []string{"silent", "starting"}; !slices.Equal(got, want) {
		t.Errorf("the free space of %v is unknown, want %v", got, want)
	}
}
