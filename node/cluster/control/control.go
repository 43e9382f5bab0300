// Package control manages drive states and slot assignments on the leader of the registry, the cluster's Raft
// metadata store. A slot is one position in a placement group, and is assigned to one drive.
//
// The controller does the following:
//
//   - It marks drives out after they have been offline for a grace period.
//   - It reassigns the slots of drives that are out, dead or draining.
//   - It gives slots to drives that have too few. If the cluster has too few slots for its drives, it first splits
//     the placement groups.
//   - It undoes a move that is no longer needed or cannot finish.
//
// It makes one decision at a time, and records each as a registry command with a reason and an event. Package
// node/storage/repair then moves the data.
//
// A wrong decision can move data unnecessarily but cannot lose it, because a drive keeps its chunks until the
// slot's new drive has them. The controller may therefore lose leadership at any time. The controllers of an old
// and a new leader may even run at once, because the registry refuses a decision that is based on outdated state.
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
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
)

// Registry is the subset of the registry's methods that a Controller uses. LocalTopology returns the topology (the
// members, drives and placement groups) and a version number that changes with the topology. SetDriveState sets a
// drive's state. Knows reports whether the cluster version is at least v.
type Registry interface {
	LocalTopology() (metadata.Topology, uint64)
	TopologyChanged(version uint64) <-chan struct{}
	SetDriveState(ctx context.Context, d metadata.DriveState) error
	MoveSlot(ctx context.Context, s metadata.MoveSlot) error
	ChangeGroups(ctx context.Context, changes []metadata.GroupChange) error
	RecordEvents(ctx context.Context, request layout.RequestID, events []metadata.Event) error
	Knows(v metadata.Version) bool
}

// Report is a node's response to Config.Ask. It describes the node's drives.
type Report struct {
	Fenced  []layout.DriveID         // drives that permanently refuse writes after an I/O failure
	Missing []layout.DriveID         // drives that the node has not found or could not open
	Free    map[layout.DriveID]int64 // free bytes of each open drive
	// Spaces identifies drives that share their free space, such as drives on one file system. Such drives have
	// the same value in this map.
	Spaces map[layout.DriveID]string
	// Disks names the physical disk of each drive that the node has identified. It is nil if the node does not
	// identify disks; each drive then counts as a disk of its own.
	Disks map[layout.DriveID]string
	// Replaces holds, for each drive that was added as a replacement, the drive that it was to replace.
	Replaces map[layout.DriveID]layout.DriveID
	// Starting is true if the node has not checked its drives yet, so Missing may be incomplete.
	Starting bool
}

// Config configures a Controller. All fields except View, Split, RestoreHold, LiveGrace, LiveRebalance and Now are required.
type Config struct {
	Registry Registry
	// Leads reports whether this node is the registry leader.
	Leads func() bool
	// Ask requests a Report directly from a node. An error means that the node is unresponsive.
	Ask func(ctx context.Context, node layout.NodeID) (Report, error)
	// Gossips reports whether gossip considers a node alive. While it does, the node's drives are not marked out
	// merely because Ask fails. Gossip alone never causes a drive to be marked out.
	Gossips func(node layout.NodeID) bool
	// View returns the view that uploads on this node use, which says which drives are writable. If View is nil,
	// the controller relies on the nodes' reports alone.
	View func() *layout.View
	// SlotBytes returns the size of each slot. It can be expensive: until the registry has built its index of
	// parts, it reads every part record.
	SlotBytes func(ctx context.Context, t metadata.Topology) (layout.SlotBytes, error)
	// Split splits the groups of t that accept new parts. If it is nil, groups are never split.
	Split func(ctx context.Context, t metadata.Topology) error
	// RestoreHold reports whether the registry was restored, and an operator has yet to check it.
	RestoreHold func() bool
	// Grace is how long a node must be unresponsive, or a drive missing, before drives are marked out.
	Grace time.Duration
	// Pace is the minimum time between two decisions.
	Pace time.Duration
	// Moves limits how many slots may be moving at the same time. Slots that move off an out or dead drive do not
	// count towards the limit. In a large cluster, the limit is raised above Moves; see layout.MaxMoves.
	Moves int
	// Rebalance enables moving slots to drives that have too few slots for their capacity.
	Rebalance bool
	// LiveGrace and LiveRebalance, if set, replace Grace and Rebalance.
	LiveGrace     tunable.Duration
	LiveRebalance tunable.Value[bool]

	Logger *slog.Logger
	// Now replaces time.Now, for simulations that call Step.
	Now func() time.Time
}

// Controller decides drive states and slot moves while its node is the leader.
type Controller struct {
	cfg Config
	leaderState

	measured uint64 // the last topology version at which toleranceChanges found nothing to change

	bytes   layout.SlotBytes // cached result of Config.SlotBytes
	recount time.Time        // when that cache expires
}

// leaderState is what the controller has observed and done since its node became leader. It is kept only in
// memory, and is reset when the node loses leadership.
type leaderState struct {
	seen   map[layout.NodeID]*observation
	asked  time.Time // when the nodes were last polled with Config.Ask
	drives int       // the number of drives in the topology at the last poll

	unwritable map[layout.DriveID]refusal
	awaited    map[layout.DriveID]time.Time // since when each drive has been awaited; see newdrives.go
	arrivals   map[slotID]arrival
	// rescued holds the slots that were moved off an offline drive to unblock uploads (see blockedgroups.go). The
	// value is the group's epoch just after that move. Every move raises the epoch, so the value distinguishes
	// that move from a later move of the same slot.
	rescued  map[slotID]uint32
	noRescue failedSearch

	filled        fillState // the inputs of the last search in which Controller.fill could not assign any empty slot
	fillCheckedAt time.Time // when the field `filled` was set
	planned       *schedule // the moves that have yet to start; nil if they must be planned again

	announced map[subject]trigger // the events that have already been recorded, so that none is repeated; see events.go
}

func newLeaderState() leaderState {
	return leaderState{
		seen: map[layout.NodeID]*observation{}, unwritable: map[layout.DriveID]refusal{}, arrivals: map[slotID]arrival{},
		rescued: map[slotID]uint32{}, announced: map[subject]trigger{},
	}
}

type slotID struct {
	group layout.GroupID
	slot  uint8
}

// fillState holds the inputs of Controller.fill, which looks for a drive for an empty slot: the topology version,
// and the number of drives that can be given slots. The search is repeated when either changes.
type fillState struct {
	topology uint64
	takers   int
}

// observation is what this leader has learned about a node by polling it. A new leader starts without
// observations, so a leader change restarts the grace period and never shortens it.
type observation struct {
	asked   time.Time // the time of the first poll in the current run of polls with the same value of `answers`
	answers bool
	report  Report
	at      time.Time                    // when the last poll ended
	missing map[layout.DriveID]time.Time // for each missing drive, the time since which it has been missing
	full    map[layout.DriveID]time.Time // for each drive with no free space at all, not even for healing, the time since which it has had none
}

// New returns a Controller. Call Run to start it.
func New(cfg Config) *Controller {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Controller{cfg: cfg, leaderState: newLeaderState()}
}

// After finding nothing to do, the controller waits for the topology to change. When it changes, the controller
// pauses for Config.Pace multiplied by idlePaces before it looks for work again. If the topology does not change,
// the controller still looks again after at most checkInterval, because nodes can go offline or return without a
// topology change.
const (
	idlePaces     = 10
	checkInterval = time.Second
)

// askInterval is how often the nodes are polled. They are polled more often if Config.Grace is short.
const askInterval = 5 * time.Second

// askTimeout is the timeout for polling a node.
const askTimeout = 2 * time.Second

// Run makes decisions whenever this node is the leader, until ctx is done.
func (c *Controller) Run(ctx context.Context) error {
	tunable.Fraction(c.cfg.LiveGrace.Or(c.cfg.Grace), 8, checkInterval).Follow(ctx, func(ctx context.Context, interval time.Duration) {
		tick.WhileLeading(ctx, interval, c.cfg.Leads, func(ctx context.Context) { c.lead(ctx, interval) })
	})
	return nil
}

// lead makes decisions for as long as this node is the leader and the cluster has placement groups. It then resets
// the leaderState.
func (c *Controller) lead(ctx context.Context, interval time.Duration) {
	for pause := c.cfg.Pace; tick.Sleep(ctx, pause) == nil; {
		topology, version := c.cfg.Registry.LocalTopology()
		if !c.cfg.Leads() || len(topology.Groups) == 0 {
			break
		}
		decided, err := c.step(ctx, topology, version)
		if err != nil && ctx.Err() == nil &&
			!errors.Is(err, metadata.ErrSlotChanged) && !errors.Is(err, metadata.ErrDriveStateChanged) && !errors.Is(err, metadata.ErrGroupsExist) {
			c.cfg.Logger.Info("cannot apply a placement decision; will retry", "err", err)
		}
		if pause = c.cfg.Pace; !decided {
			select {
			case <-c.cfg.Registry.TopologyChanged(version):
				pause *= idlePaces
			case <-tick.EndOf(interval):
				pause = 0
			case <-ctx.Done():
			}
		}
	}
	c.leaderState = newLeaderState()
}

// Step makes the most urgent decision, and reports whether there was one. A simulation calls Step instead of Run
// to drive the controller in virtual time.
func (c *Controller) Step(ctx context.Context) (decided bool, err error) {
	topology, version := c.cfg.Registry.LocalTopology()
	return c.step(ctx, topology, version)
}

func (c *Controller) step(ctx context.Context, t metadata.Topology, version uint64) (decided bool, err error) {
	c.readSettings()
	if c.since(c.asked) > min(c.cfg.Grace/8, askInterval) || len(t.Stores) != c.drives {
		c.ask(ctx, t)
		c.asked, c.drives = c.cfg.Now(), len(t.Stores)
	}
	c.noteUnwritable(t, c.cfg.Now())
	c.noteArrivals(t)
	c.noteAwaited(t)
	return c.decide(ctx, t, version)
}

// readSettings fixes the settings for one decision.
func (c *Controller) readSettings() {
	c.cfg.Grace = c.cfg.LiveGrace.Or(c.cfg.Grace).Get()
	if rebalance := c.cfg.LiveRebalance.Or(c.cfg.Rebalance).Get(); rebalance != c.cfg.Rebalance {
		c.cfg.Rebalance, c.planned = rebalance, nil
	}
}

func (c *Controller) since(t time.Time) time.Duration { return c.cfg.Now().Sub(t) }

// decide makes at most one decision. In order of priority, it changes a drive's state, raises the fault tolerance
// that the registry records for groups, or moves a slot.
func (c *Controller) decide(ctx context.Context, t metadata.Topology, version uint64) (decided bool, err error) {
	if d, ok := c.nextDriveState(t, c.cfg.Now()); ok {
		if d.State == metadata.DriveOut {
			c.cfg.Logger.Warn("marking a drive out; its data will be rebuilt on other drives", "store", d.Drive, "reason", d.Reason)
		} else {
			c.cfg.Logger.Info("marking a drive in", "store", d.Drive, "reason", d.Reason)
		}
		return true, c.cfg.Registry.SetDriveState(ctx, d)
	}
	if changes := c.toleranceChanges(t, version); len(changes) > 0 {
		c.cfg.Logger.Info("raising the fault tolerance of placement groups", "groups", len(changes), "survives", changes[0].Survives)
		return true, c.cfg.Registry.ChangeGroups(ctx, changes)
	}
	move, event, err := c.move(ctx, t, version)
	if err = errors.Join(err, c.record(ctx, event)); err != nil {
		c.planned = nil
	}
	if err != nil || move == nil {
		return false, err
	}
	c.cfg.Logger.Info("moving a slot", "group", move.Group, "slot", move.Slot, "to", move.To, "reason", move.Reason)
	c.arrivals[slotID{move.Group, move.Slot}] = arrival{drive: move.To}
	if err = c.cfg.Registry.MoveSlot(ctx, *move); err != nil {
		c.planned = nil
	}
	return true, err
}

// ask polls all nodes concurrently and updates c.seen.
func (c *Controller) ask(ctx context.Context, t metadata.Topology) {
	type answer struct {
		report Report
		ok     bool
		// when this node's poll ended; recorded per node, so that a slow node does not delay the start of the
		// other nodes' grace periods
		at time.Time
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
			s = &observation{asked: a.at, answers: a.ok}
			c.seen[t.Members[i].ID] = s
		}
		s.note(a.report, a.at)
	}
}

// note records the result of a poll. The report is empty if the node did not respond.
func (s *observation) note(r Report, now time.Time) {
	var full []layout.DriveID
	for id, free := range r.Free {
		if free == 0 {
			full = append(full, id)
		}
	}
	s.report, s.at, s.missing, s.full = r, now, firstSeen(r.Missing, s.missing, now), firstSeen(full, s.full, now)
}

// firstSeen tracks how long drives have been in some condition, such as missing. `stores` lists the drives that
// the latest poll reported in that condition, and `before` is the result of firstSeen for the previous poll. The
// returned map has an entry for each drive in `stores`: its time from `before`, or `now` if the condition is new.
func firstSeen(drives []layout.DriveID, before map[layout.DriveID]time.Time, now time.Time) map[layout.DriveID]time.Time {
	since := make(map[layout.DriveID]time.Time, len(drives))
	for _, id := range drives {
		if since[id] = before[id]; since[id].IsZero() {
			since[id] = now
		}
	}
	return since
}

// lacks reports whether the node reported the drive as fenced or missing.
func (s *observation) lacks(id layout.DriveID) bool {
	return slices.Contains(s.report.Fenced, id) || slices.Contains(s.report.Missing, id)
}
