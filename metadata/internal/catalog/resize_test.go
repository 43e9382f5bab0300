package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestResizeStore(t *testing.T) {
	b, id := newStockedBench(t), layout.DriveID{77}
	b.must(&RaiseVersion{To: txn.Version9})
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(500), Node: testNodeID(41), Stores: []topology.Drive{{ID: id, CapacityBytes: 100}}}})
	b.want(&topology.ResizeDrive{Drive: layout.DriveID{78}, To: 200}, txn.ErrInvalid)
	b.want(&topology.ResizeDrive{Drive: id, From: 100}, txn.ErrInvalid)
	first := &topology.ResizeDrive{Drive: id, From: 100, To: 200}
	b.must(first)
	b.must(&topology.ResizeDrive{Drive: id, From: 200, To: 300})
	b.must(first) // a delayed duplicate
	fresh, err := OpenMachine(b.DB)
	if err != nil {
		t.Fatal(err)
	}
	if s, _ := fresh.Topology(layout.ClusterID{}).Store(id); s.CapacityBytes != 300 || s.Node != testNodeID(41) {
		t.Errorf("the drive is %+v", s)
	}
}
