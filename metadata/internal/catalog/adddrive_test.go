package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestAddStore(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version9})
	one, two, id := testNodeID(41), testNodeID(42), layout.DriveID{9, 9}
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(501), Node: one, Zone: "east"}})
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(502), Node: two}})
	add := func(id layout.DriveID, node layout.NodeID, size int64) txn.Command {
		return &topology.AddDrive{Store: topology.Drive{ID: id, Node: node, CapacityBytes: size}}
	}
	b.want(add(id, testNodeID(43), 1), txn.ErrInvalid)
	b.want(add(layout.DriveID{}, one, 1), txn.ErrInvalid)
	b.must(add(id, one, 100))
	b.must(add(id, one, 200)) // a delayed duplicate must not undo a newer size
	b.want(add(id, two, 100), txn.ErrInvalid)
	fresh, err := OpenMachine(b.DB)
	if err != nil {
		t.Fatal(err)
	}
	want := topology.Drive{ID: id, Node: one, Zone: "east", CapacityBytes: 100}
	if got, _ := fresh.Topology(layout.ClusterID{}).Store(id); got != want {
		t.Errorf("the store is %+v, want %+v", got, want)
	}
}
