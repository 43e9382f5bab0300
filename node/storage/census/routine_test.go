package census

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/storage/repair"
)

var routineObjects = flag.Int("routine-objects", 100_000, "objects in the larger registry of TestRoutineWorkDoesNotGrow")

// Routine tasks, such as the census or a healing pass, must not get slower as the registry grows. Each task must
// read the same number of rows in a small registry as in a large registry with a longer garbage queue. With -v,
// the test prints the rows and the time of each task.
func TestRoutineWorkDoesNotGrow(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	r := newRoutineRegistry(t)
	small := r.measure(10_000, 4200)
	r.freeAll()
	large := r.measure(*routineObjects, max(6000, *routineObjects/20))
	for task, rows := range small {
		if rows == 0 || large[task] != rows {
			t.Errorf("%s reads %d rows with 10,000 objects, and %d with %d", task, rows, large[task], *routineObjects)
		}
	}
}

// This test shows that TestRoutineWorkDoesNotGrow can detect growth. Once the registry's index is cleared, every
// task that relies on the index must read more rows in the larger registry.
func TestRoutineWorkGrowsWithoutTheIndex(t *testing.T) {
	t.Parallel()
	r := newRoutineRegistry(t)
	r.must(r.Reindex(t.Context()))
	small := r.measure(fewParts+100, 1100)
	r.freeAll()
	large := r.measure(fewParts+600, 1300)
	for task, rows := range small {
		if grows := large[task] > rows; grows == (task == "usage and findings") {
			t.Errorf("without the index, %s reads %d rows and then %d", task, rows, large[task])
		}
	}
}

const (
	routineGroups   = 8
	routinePartSize = 1 << 20
)

var routineScheme = layout.Scheme{Data: 4, Parity: 2}

// routineRegistry is the registry's real state machine, set up as a healthy cluster of seven nodes with one drive
// each.
type routineRegistry struct {
	*metadatatest.Registry
	t           *testing.T
	nodes       []admin.Node
	incarnation layout.Incarnation
	attempts    uint64
	chunks      map[layout.ChunkID]bool // the chunks on the first drive
	first, next int                     // the objects have the keys routineKey(first) to routineKey(next-1)
}

func newRoutineRegistry(t *testing.T) *routineRegistry {
	r := &routineRegistry{Registry: metadatatest.New(t, metadata.Version7), t: t, chunks: map[layout.ChunkID]bool{}}
	for i := range byte(7) {
		node, drive := layout.NodeID{i + 1}, layout.DriveID{i + 1}
		var err error
		r.incarnation, err = r.StartNode(t.Context(), metadata.StartNode{Request: layout.NewRequestID(), Node: node, Stores: []metadata.Drive{{ID: drive, CapacityBytes: 1 << 50}}})
		r.must(err)
		r.nodes = append(r.nodes, admin.Node{ID: node, Stores: []admin.Store{{ID: drive, State: admin.StoreUp, Duty: "in", FreeBytes: 1 << 50}}})
	}
	groups := make([]layout.Group, routineGroups)
	for i := range groups {
		groups[i].ID, groups[i].Epoch = layout.GroupID(i), 1
		for slot := range routineScheme.Total() {
			groups[i].Slots = append(groups[i].Slots, layout.DriveID{byte((i+slot)%7 + 1)})
		}
	}
	r.must(r.CreateGroups(t.Context(), routineScheme, groups))
	r.must(r.CreateBucket(t.Context(), metadata.Bucket{Name: "b"}))
	return r
}

func (r *routineRegistry) must(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

func routineKey(i int) string { return fmt.Sprintf("%09d", i) }

func (r *routineRegistry) newPart(group int, size int64, s layout.Scheme, slots []uint8, durable uint32) metadata.Part {
	r.attempts++
	return metadata.Part{Size: size, Layout: layout.Layout{
		Attempt: layout.NewAttemptID(r.incarnation, r.Now(), r.attempts), Group: layout.GroupID(group), Scheme: s, Size: size, Slots: slots, Durable: durable,
	}}
}

func (r *routineRegistry) fill(objects int) {
	for ; r.next-r.first < objects; r.next++ {
		p := r.newPart(r.next%routineGroups, routinePartSize, routineScheme, []uint8{0, 1, 2, 3, 4, 5}, 0b111111)
		// Record the chunk that belongs on the first drive. If the group does not use that drive, the index is 6,
		// which no chunk has.
		r.chunks[p.Layout.Chunk((7-r.next%routineGroups%7)%7)] = true
		_, err := r.PutObject(r.t.Context(), metadata.PutObject{Bucket: "b", Key: routineKey(r.next), ID: layout.NewUploadID(), Part: p})
		r.must(err)
	}
}

func (r *routineRegistry) deleteOldest(objects int) {
	for range objects {
		r.must(r.DeleteObject(r.t.Context(), "b", routineKey(r.first)))
		r.first++
	}
}

// Holder implements repair.Stores.
func (*routineRegistry) Holder(layout.Layout, int) (layout.DriveID, bool) {
	return layout.DriveID{1}, true
}

// Drop implements repair.Stores.
func (*routineRegistry) Drop(_ context.Context, _ layout.DriveID, chunks []repair.Chunk) ([]bool, error) {
	return slices.Repeat([]bool{true}, len(chunks)), nil
}

func (r *routineRegistry) collector() *repair.Collector {
	return repair.NewCollector(repair.CollectorConfig{Queue: r.Registry, Drives: r, Logger: slog.New(slog.DiscardHandler)})
}

func (r *routineRegistry) freeAll() {
	_, err := r.collector().Sweep(r.t.Context())
	r.must(err)
	left, err := r.Garbage(nil, 1)
	if err != nil || len(left) > 0 {
		r.t.Fatalf("garbage is left: %v, %v", left, err)
	}
}

// measure grows the registry to the given number of live objects, with queued deleted objects awaiting garbage
// collection. It returns how many rows each routine task reads.
func (r *routineRegistry) measure(objects, queued int) map[string]int64 {
	rows := map[string]int64{}
	run := func(name string, task func()) {
		began := time.Now()
		rows[name] = r.RowsRead(task)
		r.t.Logf("%d objects: %s reads %d rows in %v", objects, name, rows[name], time.Since(began).Round(time.Microsecond))
	}
	r.fill(objects + queued + 1)
	r.deleteOldest(1)
	r.must(r.Compact(r.t.Context()))
	run("garbage collection after one delete", func() {
		_, err := r.collector().Sweep(r.t.Context())
		r.must(err)
	})
	if n, err := r.GarbageCount(); n != 0 || err != nil {
		r.t.Fatalf("%d entries are still queued: %v", n, err)
	}
	r.deleteOldest(queued)
	r.must(r.Compact(r.t.Context()))
	tasks := r.tasks(r.t.Context())
	for _, name := range slices.Sorted(maps.Keys(tasks)) {
		run(name, func() { r.must(tasks[name]()) })
	}
	return rows
}

func (r *routineRegistry) safety(ctx context.Context, count plan.PartCounter) plan.Facts {
	topology, _ := r.LocalTopology()
	tallies, err := count(ctx)
	r.must(err)
	return plan.Facts{Groups: topology.Groups, Nodes: r.nodes, Tallies: tallies, Parts: r}
}

func (r *routineRegistry) tasks(ctx context.Context) map[string]func() error {
	topology, _ := r.LocalTopology()
	view, drive := viewWithout(topology.Groups, r.nodes, nil), layout.DriveID{1}
	change := func(state metadata.DriveStateRecord) func() error {
		return func() error {
			_, _, err := plan.EvaluateDriveChange(ctx, r.safety(ctx, plan.CounterFor(r, topology, drive, state)), topology, admin.StoreDecision{Store: drive}, state)
			return err
		}
	}
	return map[string]func() error{
		"garbage metrics": func() error {
			_, err := r.collector().RecentSurvey()
			return err
		},
		"census and backlog": func() error {
			_, err := read(ctx, r, &backlogScan{view: view, own: map[layout.DriveID]chunkIndex{drive: countedDrive{}}})
			return err
		},
		"slot sizes": func() error {
			_, err := plan.CountSlotFootprints(ctx, r.PartTallies, topology)
			return err
		},
		"check before a stop": func() error {
			_, err := r.safety(ctx, r.PartTallies).Without(ctx, safety.Loss{Drives: []layout.DriveID{drive}})
			return err
		},
		"check before a drain":     change(metadata.DriveDraining),
		"check before marking out": change(metadata.DriveOut),
		"check before a scheme change": func() error {
			tallies, err := r.PartTallies(ctx)
			plan.CountReencoding(tallies, topology.Groups, &admin.SchemePlan{To: layout.Scheme{Data: 2, Parity: 2}})
			return err
		},
		"healer pass": func() error { return r.healerPass(ctx, view, drive) },
		"capacity": func() error {
			_, _, err := r.RowCounts(ctx)
			return err
		},
		"usage and findings": func() error {
			_, err := r.Usages(ctx)
			r.must(err)
			_, err = r.LocalNoncurrentBuckets()
			r.must(err)
			_, err = r.EndGroups(ctx)
			return err
		},
	}
}

// completeDrive is a fake drive that has every chunk that it should have, so that it needs no healing.
type completeDrive struct {
	*chunkstore.Memory
	chunks map[layout.ChunkID]bool
}

func (d completeDrive) Size(id layout.ChunkID) (int64, bool) {
	return routineScheme.ChunkSize(routinePartSize), d.chunks[id]
}

// onePass wraps the registry to stop a healer after one pass. It detects the start of the second pass when the
// healer asks for the pending parts of group 0 again.
type onePass struct {
	*metadatatest.Registry
	passes int
	stop   context.CancelFunc
}

func (o *onePass) PendingParts(group layout.GroupID, slot uint8, after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, bool, error) {
	if group == 0 && after == nil {
		if o.passes++; o.passes > 1 {
			o.stop()
			return nil, false, context.Canceled
		}
	}
	return o.Registry.PendingParts(group, slot, after, limit)
}

// healerPass runs a healer for one routine pass. It does not run the repair.Walker, whose slow background scan
// reads every part record by design.
func (r *routineRegistry) healerPass(ctx context.Context, view *layout.View, drive layout.DriveID) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	log := slog.New(slog.DiscardHandler)
	healer := repair.NewHealer(repair.HealerConfig{
		Records: r.Registry, Self: drive, Store: completeDrive{chunkstore.NewMemory(), r.chunks}, View: func() *layout.View { return view },
		Changed: func(uint64) <-chan struct{} { return nil }, Topology: r.Topology, Now: r.Now, Interval: time.Millisecond,
		Tell: func(string, string) {}, Logger: log,
	})
	records := &onePass{Registry: r.Registry, stop: stop}
	walker := repair.NewWalker(repair.WalkerConfig{Records: records, Garbage: r.Registry, Logger: log})
	walker.Add(healer, repair.NewOrphans(repair.OrphansConfig{}, repair.OrphansState{}), func() int { return 0 })
	if err := healer.Run(ctx); err != nil {
		return err
	}
	if healed, _ := healer.Last(); healed.Left > 0 || records.passes != 2 {
		return fmt.Errorf("the healer began %d passes, and the last one ended with %+v", records.passes, healed)
	}
	return nil
}

// viewWithout returns a view in which the drives that can be read are alive, except for those in gone.
func viewWithout(groups []layout.Group, nodes []admin.Node, gone []layout.DriveID) *layout.View {
	v := &layout.View{Groups: groups, Drives: map[layout.DriveID]layout.DriveStatus{}}
	for _, node := range nodes {
		for _, s := range node.Stores {
			v.Drives[s.ID] = layout.DriveStatus{ID: s.ID, Node: node.ID, Alive: s.State != admin.StoreDown && !slices.Contains(gone, s.ID)}
		}
	}
	return v
}
