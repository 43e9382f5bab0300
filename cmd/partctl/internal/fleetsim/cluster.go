package fleetsim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/control"
)

// The defaults of out_grace and gc_grace.
const outGrace, gcGrace = 10 * time.Minute, 10 * time.Minute

type node struct {
	id      layout.NodeID
	zone    string
	drives  []*drive // without those that were removed
	offline bool

	bandwidth, receiving, sending resource
}

type drive struct {
	id       layout.DriveID
	node     *node
	capacity int64
	transfer resource // reading and writing
	used     float64
	failed   bool // its data is gone

	arriving []slotID // its unsettled slots
	sweep    []slotID // those that it is healing, and will settle together
}

func (d *drive) online() bool { return !d.failed && !d.node.offline }

// free is what healing can still write.
func (d *drive) free() float64 {
	return max(float64(d.capacity-layout.FixedReserve(d.capacity))-d.used, 0)
}

// cluster is the model, with the real registry and controller.
type cluster struct {
	in     Input
	random *rand.Rand
	now    time.Time
	err    error // the first failure of the registry or the context; it ends the run

	registry   *registry
	controller *control.Controller
	looks      []time.Time  // when the controller's timers may end
	view       *layout.View // nil: outdated

	nodes  []*node
	drives []*drive // all that ever were
	byID   map[layout.DriveID]*drive

	slots    [][]slot // by group
	strays   []stray
	attempts []sampleAttempt // see sampleAttempts
	stored   float64         // bytes of objects

	books
}

var beginning = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func newCluster(ctx context.Context, in Input, random *rand.Rand) (*cluster, error) {
	memory, err := metadata.OpenMemory(ctx, metadata.Known)
	if err != nil {
		return nil, err
	}
	c := &cluster{in: in, random: random, now: beginning, byID: map[layout.DriveID]*drive{}}
	c.registry = &registry{Memory: memory, cluster: c}
	c.Problems, c.Misses = []string{}, []string{}
	memory.SetClock(func() time.Time { return c.now })
	for range in.Nodes {
		c.addNode(ctx, in.DrivesPerNode, c.driveSize())
	}
	if c.createGroups(ctx); c.err != nil {
		return nil, errors.Join(c.err, memory.Close())
	}
	c.changeLeader()
	return c, nil
}

func (c *cluster) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

func (c *cluster) driveSize() int64 {
	if c.in.Unequal {
		return c.in.Capacity / 5 * int64(2+c.random.IntN(4))
	}
	return c.in.Capacity
}

func (c *cluster) newID() (id [16]byte) {
	binary.BigEndian.PutUint64(id[:], c.random.Uint64())
	binary.BigEndian.PutUint64(id[8:], c.random.Uint64())
	return id
}

// addNode adds a node to the zone that has the fewest.
func (c *cluster) addNode(ctx context.Context, drives int, capacity int64) *node {
	counts := make([]int, c.in.Zones)
	for zone := range counts {
		for _, n := range c.nodes {
			if n.zone == fmt.Sprint("zone", zone) {
				counts[zone]++
			}
		}
	}
	n := &node{id: c.newID(), zone: fmt.Sprint("zone", slices.Index(counts, slices.Min(counts)))}
	n.bandwidth.rate, n.receiving.rate, n.sending.rate = c.bandwidth(), usedShare*c.link(), usedShare*c.link()
	c.nodes = append(c.nodes, n)
	for range drives {
		c.addDrive(n, capacity)
	}
	c.register(ctx, n)
	return n
}

func (c *cluster) addDrive(n *node, capacity int64) {
	d := &drive{id: c.newID(), node: n, capacity: capacity, transfer: resource{rate: usedShare * (130e6 + 100e6*c.random.Float64())}}
	n.drives, c.drives, c.byID[d.id] = append(n.drives, d), append(c.drives, d), d
}

func (c *cluster) register(ctx context.Context, n *node) {
	start := metadata.StartNode{Request: layout.NewRequestID(), Node: n.id, Name: n.id.String(), Zone: n.zone}
	for _, d := range n.drives {
		start.Stores = append(start.Stores, metadata.Drive{ID: d.id, CapacityBytes: d.capacity})
	}
	_, err := c.registry.StartNode(ctx, start)
	c.fail(c.registry.changed(err))
}

func (c *cluster) createGroups(ctx context.Context) {
	drives, scheme := c.fleet().Takers, c.in.Scheme
	if scheme == (layout.Scheme{}) {
		scheme = layout.AutoScheme(drives)
	}
	groups, err := layout.NewGroups(scheme, drives, layout.GroupCount(len(drives), scheme.Total()))
	if err == nil {
		err = c.registry.AddGroups(ctx, layout.Balanced(groups, drives))
	}
	if err == nil {
		err = c.registry.SetClass(ctx, layout.Class{Name: layout.StandardClass, Scheme: scheme})
	}
	c.fail(c.registry.changed(err))
	for _, g := range groups {
		c.slots = append(c.slots, make([]slot, len(g.Slots)))
	}
}

func (c *cluster) topology() metadata.Topology {
	t, _ := c.registry.LocalTopology()
	return t
}

// changeLeader replaces the controller by one that has seen nothing.
func (c *cluster) changeLeader() {
	c.controller = control.New(control.Config{
		Registry: c.registry, Leads: func() bool { return true }, Ask: c.report, View: c.currentView,
		Gossips:   func(id layout.NodeID) bool { n := c.node(id); return n != nil && !n.offline },
		SlotBytes: func(context.Context, metadata.Topology) (layout.SlotBytes, error) { return c.slotBytes(), nil },
		Split:     c.registry.split, Grace: outGrace, Moves: layout.LeastMoves, Rebalance: true,
		Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return c.now },
	})
	c.changed()
}

// changed has the controller look whenever one of its timers may end after a change of the hardware.
func (c *cluster) changed() {
	c.view = nil
	for _, after := range []time.Duration{0, askDelay, 4 * askDelay, outGrace + 2*askDelay} {
		c.looks = append(c.looks, c.now.Add(after))
	}
}

// askDelay is a little longer than the time between the leader's questions to the nodes.
const askDelay = 6 * time.Second

func (c *cluster) node(id layout.NodeID) *node {
	if i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == id }); i >= 0 {
		return c.nodes[i]
	}
	return nil
}

var errOffline = errors.New("the node is offline")

func (c *cluster) report(_ context.Context, id layout.NodeID) (control.Report, error) {
	n := c.node(id)
	if n == nil || n.offline {
		return control.Report{}, errOffline
	}
	r := control.Report{Free: make(map[layout.DriveID]int64, len(n.drives))}
	for _, d := range n.drives {
		if d.failed {
			r.Missing = append(r.Missing, d.id)
		} else {
			r.Free[d.id] = int64(d.free())
		}
	}
	return r, nil
}

// currentView is what uploads see.
func (c *cluster) currentView() *layout.View {
	if c.view == nil {
		c.view = &layout.View{Drives: make(map[layout.DriveID]layout.DriveStatus, len(c.drives))}
		for _, d := range c.drives {
			hasSpace := c.clientSpace(d) > 0
			c.view.Drives[d.id] = layout.DriveStatus{ID: d.id, Node: d.node.id, Alive: d.online(), Writable: d.online() && hasSpace, Full: d.online() && !hasSpace}
		}
	}
	c.view.Groups = c.topology().Groups
	return c.view
}

// clientSpace is what uploads can still write to a drive.
func (c *cluster) clientSpace(d *drive) float64 {
	return d.free() - float64(layout.HealReserve(d.capacity)) - c.lacks(d, d.arriving)
}

// fleet is what status knows about the drives.
func (c *cluster) fleet() *layout.Fleet {
	f := &layout.Fleet{
		Places: map[layout.DriveID]layout.Candidate{}, Offline: map[layout.DriveID]bool{}, Pending: map[layout.DriveID]int64{},
		Departures: c.topology().Departures(), Bytes: c.slotBytes(),
	}
	for _, d := range c.drives {
		candidate := layout.Candidate{Drive: d.id, Node: d.node.id, Zone: d.node.zone, CapacityBytes: d.capacity}
		f.Places[d.id], f.Offline[d.id] = candidate, !d.online()
		if _, departs := f.Departures[d.id]; !departs && d.online() {
			candidate.FreeBytes, candidate.Refuses = int64(d.free()), c.clientSpace(d) <= 0
			f.Takers, f.Pending[d.id] = append(f.Takers, candidate), int64(c.lacks(d, d.arriving))
		}
	}
	return f
}

func (c *cluster) forecast() layout.Forecast { return c.fleet().Forecast(c.topology().Groups, true) }

func (c *cluster) state() State {
	f := c.forecast()
	s := State{StoredBytes: int64(c.stored), FreeBytes: f.Remaining().Payload, WaitingSlots: len(f.Waiting)}
	inUse := map[*drive]bool{}
	for _, n := range c.nodes {
		for _, d := range c.working(n) {
			inUse[d] = true
		}
	}
	for _, g := range c.topology().Groups {
		missing := 0
		for i, id := range g.Slots {
			if d := c.byID[id]; d.online() {
				inUse[d] = true // also if it could not be drained
			}
			if !c.slots[g.ID][i].reachable() {
				missing++
			}
		}
		if missing > int(g.Scheme.Parity) {
			s.LostGroups++
		} else if missing > 0 {
			s.DegradedGroups++
		}
	}
	nodes := map[*node]bool{}
	for d := range inUse {
		nodes[d.node] = true
	}
	s.Nodes, s.Drives = len(nodes), len(inUse)
	return s
}

// working returns the drives of a node that are online and in.
func (c *cluster) working(n *node) []*drive {
	t := c.topology()
	return slices.DeleteFunc(slices.Clone(n.drives), func(d *drive) bool { return !d.online() || t.DriveState(d.id).State != metadata.DriveIn })
}
