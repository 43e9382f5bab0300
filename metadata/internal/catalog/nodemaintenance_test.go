package catalog

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestNodeMaintenance(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version9})
	one, two, now := testNodeID(41), testNodeID(42), time.Unix(1700000000, 0).UTC()
	requests := uint64(500)
	start := func(node layout.NodeID) {
		requests++
		b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(requests), Node: node}})
	}
	set := func(node layout.NodeID, d time.Duration, others ...layout.NodeID) txn.Command {
		x := topology.Maintenance{Node: node, Now: now, Others: others}
		if requests++; d != 0 {
			x.Until = now.Add(d)
		}
		return &topology.SetMaintenance{Request: testRequest(requests), Maintenance: x}
	}
	want := func(after time.Duration, nodes ...layout.NodeID) {
		t.Helper()
		fresh, err := OpenMachine(b.DB)
		if err != nil {
			t.Fatal(err)
		}
		if got := fresh.Topology(layout.ClusterID{}).NodesInMaintenance(now.Add(after)); !slices.Equal(got, nodes) {
			t.Errorf("in maintenance after %v: %v, want %v", after, got, nodes)
		}
	}
	start(one)
	start(two)
	b.want(set(testNodeID(43), time.Hour), txn.ErrInvalid)
	b.want(set(one, -time.Hour), txn.ErrInvalid)
	b.want(set(one, 2*topology.MaxMaintenance), txn.ErrInvalid)

	first := set(one, time.Hour)
	b.must(first)
	b.want(set(two, 2*time.Hour), txn.ErrMembersChanged)
	b.must(set(two, 2*time.Hour, one))
	start(one)
	want(0, one, two)
	want(time.Hour, two)
	want(-365 * 24 * time.Hour) // the proposer's clock was a year ahead

	b.must(set(one, 0))
	b.must(first) // a delayed duplicate
	want(0, two)
}
