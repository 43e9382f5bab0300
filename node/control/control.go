// Package control manages drive states and slot assignments on the registry leader. It marks drives
// out after a long absence, reassigns the slots of drives that are out, dead or draining, and gives
// slots to drives that have too few, after splitting the groups if the cluster has outgrown them. It
// undoes a move whose reason is gone or that cannot finish. It makes one decision at a time, and records
// each as a registry command with a reason and an event. Package node/repair then moves the data.
//
// A wrong decision can move data unnecessarily but cannot lose it, because a drive keeps its chunks
// until the new holder has them. So the controller may lose leadership at any time, and two may run
// at once: the registry refuses a decision that is based on outdated state.
package control

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// Registry is what a Controller needs of the registry.
type Registry interface {
	LocalTopology() (metadata.Topology, uint64)
	TopologyChanged(version uint64) <-chan struct{}
	SetDuty(ctx context.Context, d metadata.Duty) error
	MoveSlot(ctx context.Context, s metadata.MoveSlot) error
	ChangeGroups(ctx context.Context, changes []metadata.GroupChange) error
	RecordEvents(ctx context.Context, request layout.RequestID, events []metadata.Event) error
	Knows(v metadata.Version) bool
}

// Report is what a node said when it was asked.
type Report struct {
	Fenced  []layout.StoreID          // its stores that take no writes any more
	Missing []layout.StoreID          // its stores that it has not found, or could not open
	Free    map[layout.StoreID]int64  // bytes, of its stores that are open
	Spaces  map[layout.StoreID]string // see layout.Candidate.Space
	// Starting says that the node has not looked at its stores yet, so Missing may be incomplete.
	Starting bool
}

// Config says how to decide. All fields but View, Split and Now are required.
type Config struct {
	Registry Registry
	// Leads reports whether this node is to decide.
	Leads func() bool
	// Ask asks a node directly. An error means that it does not answer.
	Ask func(ctx context.Context, node layout.NodeID) (Report, error)
	// Gossips reports whether gossip believes that a node is there. It can only
	// keep a node from being out, never make it so.
	Gossips func(node layout.NodeID) bool
	// View says which stores take chunks, as uploads on this node see it. If it is nil,
	// only the reports of the nodes count.
	View func() *layout.View
	// SlotBytes says what slots hold. It reads every part while the registry has no index.
	SlotBytes func(ctx context.Context, t metadata.Topology) (layout.SlotBytes, error)
	// Split splits the groups of t that accept new parts. If it is nil, groups are never split.
	Split func(ctx context.Context, t metadata.Topology) error
	// Grace is how long a node does not answer before its stores are out.
	Grace time.Duration
	// Pace is the least time between two decisions.
	Pace time.Duration
	// Moves bounds the slots that are under way from stores that still serve. A large cluster moves
	// more; see layout.MaxMoves.
	Moves int
	// Rebalance fills up stores that have fewer slots than others.
	Rebalance bool
	Logger    *slog.Logger
	// Now replaces the clock for a caller of Step.
	Now func() time.Time
}

// Controller decides while its node leads.
type Controller struct {
	cfg Config
	experience

	measured uint64 // topology of which the groups say what they survive

	bytes   layout.SlotBytes // what slots held
	recount time.Time        // when that is too old
}

// experience is what a leader has seen and done. The next leader starts without it.
type experience struct {
	seen   map[layout.NodeID]*sighting
	asked  time.Time // when the nodes were last asked
	stores int       // how many there were then

	unwritable map[layout.StoreID]refusal
	arrivals   map[slotID]arrival
	rescued    map[slotID]uint32 // the epochs of moves away from a store that was down, but in

	filled  state     // of which it is known that no empty slot can be given to a store
	looked  time.Time // when that was found
	planned *schedule // nil: a new one is needed

	told map[subject]occasion // of which an event tells already
}

func newExperience() experience {
	return experience{
		seen: map[layout.NodeID]*sighting{}, unwritable: map[layout.StoreID]refusal{}, arrivals: map[slotID]arrival{},
		rescued: map[slotID]uint32{}, told: map[subject]occasion{},
	}
}

type slotID struct {
	group layout.GroupID
	slot  uint8
}

// state is what a look for empty slots depends on.
type state struct {
	topology uint64
	takers   int
}

// sighting is what this leader knows of a node by its own experience. A new
// leader starts anew, so that a change of leaders only makes it wait longer.
type sighting struct {
	asked   time.Time // first, since the node began to be as it is
	answers bool
	report  Report
	at      time.Time                    // of the report
	missing map[layout.StoreID]time.Time // since when it has been without a store
	full    map[layout.StoreID]time.Time // since when a store has had no space even for healing
}

// New returns a Controller that decides nothing before Run.
func New(cfg Config) *Controller {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Controller{cfg: cfg, experience: newExperience()}
}

// A controller that found nothing to decide looks again idlePaces after the topology changes, or
// after lookInterval: nodes go and come back.
const (
	idlePaces    = 10
	lookInterval = time.Second
)

// askInterval is how often nodes are asked, or more often if the grace is short.
const askInterval = 5 * time.Second

// askTimeout bounds the question to one node.
const askTimeout = 2 * time.Second

// Run decides until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	look := min(c.cfg.Grace/8, lookInterval)
	tick.WhileLeading(ctx, look, c.cfg.Leads, func(ctx context.Context) { c.lead(ctx, look) })
	return nil
}

// lead decides while this node leads a cluster that has groups, and then forgets what it saw.
func (c *Controller) lead(ctx context.Context, look time.Duration) {
	for pause := c.cfg.Pace; tick.Sleep(ctx, pause) == nil; {
		topology, version := c.cfg.Registry.LocalTopology()
		if !c.cfg.Leads() || len(topology.Groups) == 0 {
			break
		}
		decided, err := c.step(ctx, topology, version)
		if err != nil && ctx.Err() == nil &&
			!errors.Is(err, metadata.ErrSlotChanged) && !errors.Is(err, metadata.ErrDutyChanged) && !errors.Is(err, metadata.ErrGroupsExist) {
			c.cfg.Logger.Info("cannot apply a placement decision; will retry", "err", err)
		}
		if pause = c.cfg.Pace; !decided {
			select {
			case <-c.cfg.Registry.TopologyChanged(version):
				pause *= idlePaces
			case <-tick.EndOf(look):
				pause = 0
			case <-ctx.Done():
			}
		}
	}
	c.experience = newExperience()
}

// Step makes the most urgent decision, and reports whether there was one. It lets a simulation drive
// the controller in its own time, instead of Run.
func (c *Controller) Step(ctx context.Context) (decided bool, err error) {
	topology, version := c.cfg.Registry.LocalTopology()
	return c.step(ctx, topology, version)
}

func (c *Controller) step(ctx context.Context, t metadata.Topology, version uint64) (decided bool, err error) {
	if c.since(c.asked) > min(c.cfg.Grace/8, askInterval) || len(t.Stores) != c.stores {
		c.ask(ctx, t)
		c.asked, c.stores = c.cfg.Now(), len(t.Stores)
	}
	c.noteUnwritable(t, c.cfg.Now())
	c.noteArrivals(t)
	return c.decide(ctx, t, version)
}

func (c *Controller) since(t time.Time) time.Duration { return c.cfg.Now().Sub(t) }

// decide makes the most urgent decision there is, or none.
func (c *Controller) decide(ctx context.Context, t metadata.Topology, version uint64) (decided bool, err error) {
	if d, ok := c.duty(t, c.cfg.Now()); ok {
		if d.State == metadata.DutyOut {
			c.cfg.Logger.Warn("marking a drive out; its data will be rebuilt on other drives", "store", d.Store, "reason", d.Reason)
		} else {
			c.cfg.Logger.Info("marking a drive in", "store", d.Store, "reason", d.Reason)
		}
		return true, c.cfg.Registry.SetDuty(ctx, d)
	}
	if changes := c.widened(t, version); len(changes) > 0 {
		c.cfg.Logger.Info("raising the fault tolerance of placement groups", "groups", len(changes), "survives", changes[0].Survives)
		return true, c.cfg.Registry.ChangeGroups(ctx, changes)
	}
	move, news, err := c.move(ctx, t, version)
	if err = errors.Join(err, c.tell(ctx, news)); err != nil {
		c.planned = nil
	}
	if err != nil || move == nil {
		return false, err
	}
	c.cfg.Logger.Info("moving a slot", "group", move.Group, "slot", move.Slot, "to", move.To, "reason", move.Reason)
	c.arrivals[slotID{move.Group, move.Slot}] = arrival{store: move.To}
	if err = c.cfg.Registry.MoveSlot(ctx, *move); err != nil {
		c.planned = nil
	}
	return true, err
}

// ask asks every node at the same time.
func (c *Controller) ask(ctx context.Context, t metadata.Topology) {
	type answer struct {
		report Report
		ok     bool
		at     time.Time // a slow node must not delay the grace of the others
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answers := fanout.Map(t.Members, func(m metadata.Member) answer {
		report, err := c.cfg.Ask(ctx, m.ID)
		return answer{report, err == nil, c.cfg.Now()}
	})
	for i, a := range answers {
		s := c.seen[t.Members[i].ID]
		if s == nil || s.answers != a.ok {
			s = &sighting{asked: a.at, answers: a.ok}
			c.seen[t.Members[i].ID] = s
		}
		s.note(a.report, a.at)
	}
}

// note takes in what the node said. A node that does not answer says nothing.
func (s *sighting) note(r Report, now time.Time) {
	var full []layout.StoreID
	for id, free := range r.Free {
		if free == 0 {
			full = append(full, id)
		}
	}
	s.report, s.at, s.missing, s.full = r, now, firstSeen(r.Missing, s.missing, now), firstSeen(full, s.full, now)
}

// firstSeen returns since when each of the stores has been listed, given the previous result.
func firstSeen(stores []layout.StoreID, before map[layout.StoreID]time.Time, now time.Time) map[layout.StoreID]time.Time {
	since := make(map[layout.StoreID]time.Time, len(stores))
	for _, id := range stores {
		if since[id] = before[id]; since[id].IsZero() {
			since[id] = now
		}
	}
	return since
}

// lacks reports whether the node said that a store of its takes nothing.
func (s *sighting) lacks(id layout.StoreID) bool {
	return slices.Contains(s.report.Fenced, id) || slices.Contains(s.report.Missing, id)
}
