package fleetsim

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

var errNothingLeft = errors.New("no working drive is left for the next event")

// happen applies an event, and runs until its moves have ended.
func (c *cluster) happen(ctx context.Context, e Event) Outcome {
	n, d := c.pick()
	if n == nil {
		c.fail(errNothingLeft)
		return Outcome{}
	}
	c.begin(e)
	switch e.Kind {
	case FailDrive:
		c.lose(ctx, d)
	case FailNode:
		n.offline = true
		c.lose(ctx, n.drives...)
	case ReplaceDrive:
		c.replace(ctx, d)
	case Outage, failSSD:
		c.outage(ctx, n, e.Duration)
	case AddNode:
		c.buy(ctx, e)
		c.finishAsForecast(ctx)
	case DrainDrive:
		c.drain(ctx, d)
	case DrainNode:
		c.drain(ctx, c.working(n)...)
	case Fill:
		c.fillUp(ctx)
	default:
		c.happenAtRandom(ctx, e, n, d)
	}
	return c.end(ctx)
}

// pick returns a random drive that works, and its node.
func (c *cluster) pick() (*node, *drive) {
	var drives []*drive
	for _, n := range c.nodes {
		drives = append(drives, c.working(n)...)
	}
	if len(drives) == 0 {
		return nil, nil
	}
	d := drives[c.random.IntN(len(drives))]
	return d.node, d
}

func (c *cluster) buy(ctx context.Context, e Event) *node {
	n := c.addNode(ctx, cmp.Or(e.Drives, c.in.DrivesPerNode), cmp.Or(e.Capacity, c.driveSize()))
	c.changed()
	return n
}

func (c *cluster) setDriveState(ctx context.Context, state metadata.DriveStateRecord, drives ...*drive) {
	for _, d := range drives {
		c.fail(c.registry.SetDriveState(ctx, metadata.DriveState{Drive: d.id, State: state, Version: c.topology().DriveState(d.id).Version, Reason: "operator"}))
	}
	c.changed()
}

// lose destroys drives. The operator marks them out if the controller does not, as for the last node of a zone.
func (c *cluster) lose(ctx context.Context, drives ...*drive) {
	for _, d := range drives {
		c.destroy(d)
	}
	c.runFor(ctx, outGrace+3*askDelay)
	c.setDriveState(ctx, metadata.DriveOut, slices.DeleteFunc(slices.Clone(drives), func(d *drive) bool {
		return c.topology().DriveState(d.id).State >= metadata.DriveOut
	})...)
	c.finishAsForecast(ctx)
}

func (c *cluster) replace(ctx context.Context, d *drive) {
	c.destroy(d)
	c.runFor(ctx, day)
	c.setDriveState(ctx, metadata.DriveDead, d)
	c.runFor(ctx, time.Minute)
	c.restart() // what the other drives have rebuilt by now has to move again
	d.node.drives = slices.DeleteFunc(d.node.drives, func(other *drive) bool { return other == d })
	c.addDrive(d.node, d.capacity)
	c.register(ctx, d.node)
	c.changed()
	c.finishAsForecast(ctx)
	c.checkRebuilt(d)
}

// outage takes a node offline while clients go on writing.
func (c *cluster) outage(ctx context.Context, n *node, length time.Duration) {
	c.noteAbsence(n)
	n.offline = true
	c.changed()
	c.runFor(ctx, length/2)
	if c.in.Years > 0 {
		c.uploadOverTime(c.growth(length))
		if c.random.IntN(2) == 0 {
			c.changeLeader()
		}
	}
	c.runFor(ctx, length/2)
	n.offline = false
	c.changed()
	c.checkReturn(func() { c.runFor(ctx, forever) })
}

// drain drains drives, and removes them. If they cannot be emptied, they stay in use.
func (c *cluster) drain(ctx context.Context, drives ...*drive) {
	c.setDriveState(ctx, metadata.DriveDraining, drives...)
	if c.in.Years > 0 && len(c.forecast().Waiting) > 0 { // partctl refuses that
		c.setDriveState(ctx, metadata.DriveIn, drives...)
		c.event.Kind += " (refused)"
		return
	}
	c.finishAsForecast(ctx)
}

// uploadOverTime uploads, and makes the leader's next poll due. These uploads stand for hours or weeks, so a real
// controller would not plan with the free space from before them.
func (c *cluster) uploadOverTime(bytes float64) (stored float64) {
	stored = c.upload(bytes)
	c.now = c.now.Add(askDelay)
	return stored
}

// fillUp uploads until the cluster stays closed.
func (c *cluster) fillUp(ctx context.Context) {
	forecast := c.forecast()
	skipped := c.skippedBytes()
	free, stored := float64(forecast.Remaining().Payload), 0.0
	for c.err == nil {
		more := c.uploadOverTime(math.Inf(1))
		c.changed()
		c.runFor(ctx, forever)
		if stored += more; more == 0 {
			break
		}
	}
	c.checkCapacity(free, stored)
	c.checkFull(skipped)
	c.restart()
}

// happenAtRandom has the events that only random runs use.
func (c *cluster) happenAtRandom(ctx context.Context, e Event, n *node, d *drive) {
	switch e.Kind {
	case cancelDrain:
		c.noteAbsence(n)
		drives := c.working(n)
		c.setDriveState(ctx, metadata.DriveDraining, drives...)
		c.runFor(ctx, time.Hour)
		c.setDriveState(ctx, metadata.DriveIn, drives...)
		c.checkReturn(func() { c.runFor(ctx, forever) })
	case overlap:
		c.overlap(ctx, n, d)
	case fillAndAdd:
		c.fillUp(ctx)
		c.buy(ctx, e)
		c.checkReopens(ctx)
	case fillAndSwap:
		c.fillUp(ctx)
		c.replace(ctx, d)
	}
}

// overlap disturbs a rebalancing. No minimum is known for such a mix, so the bytes moved and their time are
// not checked.
func (c *cluster) overlap(ctx context.Context, n *node, d *drive) {
	c.mixed = true
	c.buy(ctx, Event{})
	for _, disturb := range []func(){
		func() { c.uploadOverTime(c.growth(30 * day)) },
		c.changeLeader,
		func() { n.offline = true },
		func() { c.uploadOverTime(c.growth(day)) },
		func() { n.offline = false },
		func() {
			if c.topology().Scheme().Parity > 1 {
				c.replace(ctx, d)
			}
		},
	} {
		c.runFor(ctx, time.Duration(1+c.random.IntN(20))*time.Hour)
		disturb()
		c.changed()
	}
}

// growth is what clients upload in a time: 15% of the capacity in a year.
func (c *cluster) growth(in time.Duration) float64 {
	var raw int64
	for _, n := range c.nodes {
		for _, d := range c.working(n) {
			raw += d.capacity
		}
	}
	s := c.topology().Scheme()
	return 0.15 * float64(raw) * float64(s.Data) / float64(s.Total()) * in.Seconds() / year.Seconds()
}

// quietTime is the time between two random events.
func (c *cluster) quietTime() time.Duration { return time.Duration(10+c.random.IntN(60)) * day }

// pass lets a quiet time pass. The operator deletes objects if the cluster is more than 90% full.
func (c *cluster) pass(ctx context.Context, quiet time.Duration) {
	c.begin(Event{Kind: "uploads"})
	if c.uploadOverTime(c.growth(quiet)); float64(c.forecast().Remaining().Payload) < c.stored/9 {
		c.remove(0.1 + 0.4*c.random.Float64())
	}
	c.runFor(ctx, quiet)
	c.runFor(ctx, forever)
}

func (c *cluster) randomEvent() Event {
	events := []Event{
		{Kind: Outage, Duration: 5 * time.Minute}, {Kind: Outage, Duration: time.Hour}, {Kind: Outage, Duration: 7 * day},
		{Kind: failSSD, Duration: 2 * day}, {Kind: ReplaceDrive}, {Kind: ReplaceDrive}, {Kind: cancelDrain}, {Kind: DrainDrive},
		{Kind: AddNode}, {Kind: AddNode, Drives: 1, Capacity: max(c.in.Capacity/3, MinCapacity)}, {Kind: overlap},
	}
	state := c.state()
	if state.Nodes > max(c.in.Nodes, 3) {
		if events = append(events, Event{Kind: DrainNode}); c.survivesANode() {
			events = append(events, Event{Kind: FailNode})
		}
	}
	if len(c.topology().Groups) <= layout.MaxGroups/2 { // placing the last uploads in more groups takes too long
		events = append(events, Event{Kind: fillAndAdd}, Event{Kind: fillAndSwap})
	}
	if state.WaitingSlots > 0 { // health asks for more drives
		return Event{Kind: AddNode}
	}
	return events[c.random.IntN(len(events))]
}

// survivesANode is false after a rebuild that had too little space. Nothing could repair the loss of a node then.
func (c *cluster) survivesANode() bool {
	return !slices.ContainsFunc(c.topology().Groups, func(g layout.Group) bool {
		if g.Ended {
			return false
		}
		_, nodes := c.tolerance(g.Slots, nil, g.Scheme)
		return nodes == 0
	})
}
