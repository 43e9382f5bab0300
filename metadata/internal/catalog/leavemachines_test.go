package catalog

import (
	"fmt"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// leaveMachines restores the bench's rows for other machines, and checks that nothing of the old ones is left.
func (b *bench) leaveMachines() {
	b.t.Helper()
	err := LeaveMachines(b.DB)
	if err == nil {
		b.Machine, err = OpenMachine(b.DB)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	t := b.Topology(layout.ClusterID{})
	left := len(t.Members) + len(t.Stores) + len(t.DriveStates) + b.rows(txn.RowMoves) + b.rows(txn.RowEvent)
	if left > 0 || t.Scheme() != (layout.Scheme{}) || !layout.AwaitsGroups(t.Groups) || b.Meta.Version() < txn.Version10 {
		b.t.Errorf("at version %d, the topology is %+v", b.Meta.Version(), t)
	}
	if found := b.audit(); found.Failed() {
		b.t.Errorf("the audit finds %+v", found)
	}
	b.mustVerify()
}

// addMachine registers a node with six drives, and returns a new group of the scheme 4+2 on them.
func (b *bench) addMachine(node byte) layout.GroupID {
	b.t.Helper()
	start, create := testTopology(node)
	b.must(start)
	g := create.Groups[0]
	g.ID, g.Purpose = layout.GroupID(len(b.Groups)), layout.Purpose{Class: layout.StandardClass, Scheme: create.Scheme}
	b.must(&topology.AddGroups{Request: testRequest(uint64(node) + 1), Groups: []layout.Group{g}})
	b.must(&topology.SetClass{Request: testRequest(uint64(node) + 2), Class: layout.Class{Name: g.Class, Scheme: g.Scheme}})
	return g.ID
}

// placedReplica is a replica of a bench that also knows its topology.
type placedReplica struct{ *cachingReplica }

func (r placedReplica) LocalTopology() (topology.Topology, uint64) {
	return r.b.Topology(layout.ClusterID{}), r.b.TopologyVersion()
}

// wantAwaiting checks the number of parts that await their data. Each must have 100 bytes.
func (b *bench) wantAwaiting(parts int64) {
	b.t.Helper()
	got, err := New(placedReplica{&cachingReplica{b: b}}).AwaitingData(b.t.Context())
	if err != nil || got.Parts != parts || got.Bytes != 100*parts {
		b.t.Errorf("AwaitingData = %+v, %v, want %d parts", got, err, parts)
	}
}

func TestPartsAwaitTheirDataOnOtherMachines(t *testing.T) {
	for _, version := range []txn.Version{txn.Version1, txn.Version8, txn.Known} {
		b := newStockedBench(t)
		b.must(&RaiseVersion{To: version})
		b.putRange(0, 3, nil)
		b.must(commitOf(b.open(1, "empty"), testPart(1, 0, b.attempt(9))))
		b.addSpares()
		b.must(b.move(50, 0, 1, 7))
		b.must(&topology.SetDriveState{Request: testRequest(51), DriveState: topology.DriveState{Drive: layout.DriveID{1, 1}, State: topology.DriveDead}})
		b.wantAwaiting(0)
		for _, node := range []byte{100, 110} { // the second restore is that of a half-restored cluster
			b.leaveMachines()
			b.wantAwaiting(3)
			group, upload := b.addMachine(node), testUpload(1000)
			p := b.row(upload, layout.MinPartNumber)
			b.want(restoreOf(upload, p, b.attempt(1)), txn.ErrSlotsMoved) // into a group of the old machines
			x := restoreOf(upload, p, b.attempt(2))
			x.Layout.Group = group
			b.must(x)
			b.must(b.split(uint64(node) + 3))
			b.wantAwaiting(2)
			b.checkIndex()
		}
		if q := b.queue(); len(q) > 0 {
			t.Errorf("chunks of the old machines are queued for deletion: %+v", q)
		}
	}
}

// The restore hold keeps deleted parts in the garbage queue, of which PartTallies reads only the beginning.
func TestDeletedPartsDoNotAwaitTheirData(t *testing.T) {
	const deleted = 4200
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Known})
	b.putRange(0, deleted+1, nil)
	b.leaveMachines()
	for i := range uint64(deleted) {
		b.must(&objects.DeleteObject{Request: testRequest(100 + i), Bucket: "b", Key: fmt.Sprintf("k%05d", i)})
	}
	b.wantAwaiting(1)
}
