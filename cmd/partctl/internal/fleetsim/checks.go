package fleetsim

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// The rules are checked against the model's own record of where the bytes are.
const (
	// maxWaste is how many times the necessary bytes an event may move. Slots are indivisible, so
	// spareSlots more are allowed.
	maxWaste, spareSlots = 1.25, 2
	// capacityError is how far the free space in status may be off, as a share of what fits in all.
	capacityError = 0.10
	// usableShare is how much of the capacity must be in use when uploads are refused.
	usableShare = 0.90
	// timeError is how far the remaining time in status may be off.
	timeError = 0.25
	// The planner is greedy, and the forecast does not follow it move by move. On irregular fleets they
	// sometimes miss maxWaste or timeError. Exceeding such a limit worstMiss times breaks a rule.
	worstMiss = 2.5
	// reopenShare is how much of a rebalancing may pass before a full cluster accepts uploads again.
	reopenShare = 0.25
)

// books is what is recorded for the checks.
type books struct {
	Checks

	event     Event
	began     time.Time
	lastMove  time.Time
	decisions int
	mixed     bool    // events overlap
	moved     float64 // bytes, in this event
	degraded  time.Duration

	// Since the last restart.
	movedBefore, necessaryBefore float64
	begun                        float64            // bytes that the unsettled slots still lacked
	had                          map[*drive]float64 // bytes of the slots that it held, and uploads to it
	groups                       []layout.Group

	absent map[slotID]bool // the slots of a node that will return
	missed float64         // uploads to them
}

// Checks is how a run went.
type Checks struct {
	// Problems are the rules that the controller or the forecasts broke. There should be none.
	Problems []string `json:"problems"`
	// Misses are the targets for bytes moved and for the forecast of time that were missed, of Targets.
	Misses  []string `json:"misses"`
	Targets int      `json:"targets"`
}

func (c *cluster) problem(format string, args ...any) { c.note(&c.Problems, format, args...) }

func (c *cluster) note(list *[]string, format string, args ...any) {
	if len(*list) < MaxEvents {
		*list = append(*list, fmt.Sprintf("day %.0f, %s: ", c.began.Sub(beginning).Hours()/24, c.event)+fmt.Sprintf(format, args...))
	}
}

// target records a miss if a value is above its limit.
func (c *cluster) target(value, limit float64, format string, args ...any) {
	if c.Targets++; value > worstMiss*limit {
		c.problem(format, args...)
	} else if value > limit {
		c.note(&c.Misses, format, args...)
	}
}

func (c *cluster) begin(e Event) {
	c.books = books{Checks: c.Checks, event: e, began: c.now, lastMove: c.now, had: c.holdings(), groups: c.topology().Groups}
}

// holdings returns the size of each drive's slots.
func (c *cluster) holdings() map[*drive]float64 {
	has := map[*drive]float64{}
	for _, g := range c.topology().Groups {
		for i, id := range g.Slots {
			has[c.byID[id]] += c.slots[g.ID][i].bytes()
		}
	}
	return has
}

// necessary returns how many bytes had to move since the last restart: what the drives have gained, or
// what the nodes have gained in the groups whose fault tolerance has risen, if that is more.
func (c *cluster) necessary() float64 {
	has, loads, spread := c.holdings(), 0.0, 0.0
	for _, d := range c.drives {
		loads += max(has[d]-c.had[d], 0)
	}
	for _, before := range c.groups {
		for g := range layout.CurrentGroups(c.topology().Groups, before.ID) {
			if before.Ended {
				break
			}
			level, nodes := c.tolerance(before.Slots, nil, g.Scheme)
			levelNow, nodesNow := c.tolerance(g.Slots, nil, g.Scheme)
			left := map[*node]int{}
			for _, id := range before.Slots {
				left[c.byID[id].node]++
			}
			for i, id := range g.Slots {
				n := c.byID[id].node
				if left[n]--; left[n] < 0 && (levelNow > level || nodesNow > nodes) {
					spread += c.slots[g.ID][i].bytes()
				}
			}
		}
	}
	return max(loads, spread)
}

// restart begins a new change within an event.
func (c *cluster) restart() {
	c.necessaryBefore, c.movedBefore, c.had, c.begun = c.necessaryBefore+c.necessary(), c.moved, c.holdings(), 0
	c.groups = c.topology().Groups
	for _, d := range c.drives {
		c.begun += c.lacks(d, d.arriving)
	}
}

func (c *cluster) noteUpload(d *drive, id slotID, bytes float64) {
	if c.had != nil {
		c.had[d] += bytes
	}
	if c.absent[id] {
		c.missed += bytes
	}
}

func (c *cluster) noteTime(elapsed time.Duration, moving bool) {
	if moving {
		c.lastMove = c.now.Add(elapsed)
	}
	if slices.ContainsFunc(c.slots, func(slots []slot) bool {
		return slices.ContainsFunc(slots, func(s slot) bool { return !s.reachable() })
	}) {
		c.degraded += elapsed
	}
}

// slack is the size of spareSlots of the largest slots.
func (c *cluster) slack() (bytes float64) {
	for _, slots := range c.slots {
		for _, s := range slots {
			bytes = max(bytes, spareSlots*s.bytes())
		}
	}
	return bytes
}

// end runs until the moves of an event have ended, and checks them.
func (c *cluster) end(ctx context.Context) Outcome {
	c.runFor(ctx, forever)
	for _, d := range c.drives {
		if slices.ContainsFunc(d.arriving, func(id slotID) bool { return d.online() && c.healable(d, id) }) {
			c.problem("%d slots never arrive on a drive", len(d.arriving))
		}
	}
	moved, necessary := c.moved-c.movedBefore, c.necessary()
	if !c.mixed && c.absent == nil && moved > 0 {
		c.target(moved, c.begun+maxWaste*necessary+c.slack(), "%.3g bytes moved where %.3g were necessary", moved, necessary)
	}
	return Outcome{
		Event: c.event.String(), Day: c.began.Sub(beginning).Hours() / 24,
		MovedBytes: int64(c.moved), NecessaryBytes: int64(min(c.necessaryBefore+necessary, c.moved)),
		Seconds: c.lastMove.Sub(c.began).Seconds(), DegradedSeconds: c.degraded.Seconds(), After: c.state(),
	}
}

var errEndless = errors.New("the controller never stops making decisions")

func (c *cluster) checkEnds() {
	if c.decisions++; c.decisions > maxDecisions {
		c.fail(fmt.Errorf("%s: %w", c.event, errEndless))
	}
}

// checkSpace checks that moves have not filled a drive.
func (c *cluster) checkSpace(d *drive, written float64) {
	if written >= 1 && d.free() < 1 {
		c.problem("moves have filled a drive")
	}
}

// checkRebuilt checks that a replacement has taken over what the other drives could not.
func (c *cluster) checkRebuilt(lost *drive) {
	if slices.ContainsFunc(c.topology().Groups, func(g layout.Group) bool { return slices.Contains(g.Slots, lost.id) }) {
		c.problem("slots of a replaced drive are not rebuilt")
	}
}

// noteAbsence remembers the slots of a node that goes away and will return.
func (c *cluster) noteAbsence(n *node) {
	c.absent = map[slotID]bool{}
	for _, g := range c.topology().Groups {
		for i, id := range g.Slots {
			if c.byID[id].node == n {
				c.absent[slotID{g.ID, uint8(i)}] = true
			}
		}
	}
}

// checkReturn checks that a return costs no more than what the node missed and what had moved already.
func (c *cluster) checkReturn(finish func()) {
	before := c.moved
	finish()
	after := c.moved - before
	c.target(after, 1.001*c.missed+maxWaste*before+c.slack(), "the return moved %.3g bytes; the node had missed %.3g, and %.3g had moved before", after, c.missed, before)
}

// finishAsForecast runs until the moves have ended, and compares the time with that in status.
func (c *cluster) finishAsForecast(ctx context.Context) {
	c.runFor(ctx, time.Minute)
	began, bandwidth := c.now, c.bandwidth()
	speed := layout.Speed{Rebuild: bandwidth, Copy: bandwidth, Link: c.link(), Measured: map[layout.NodeID]float64{}}
	if c.begun > 0 { // else the forecast is that of a preview
		for _, j := range c.jobs() {
			speed.Measured[j.drive.node.id] += j.rate
		}
	}
	forecast := c.forecast().Seconds(speed)
	c.runFor(ctx, forever)
	if took := max(c.lastMove.Sub(began), 0).Seconds(); !c.mixed && took+forecast > 0 {
		c.target(math.Abs(forecast-took), timeError*took+(2*gcGrace).Seconds(), "status said that the moves take %.1f hours, and they took %.1f", forecast/3600, took/3600)
	}
}

func (c *cluster) checkCapacity(forecast, fitted float64) {
	if math.Abs(forecast-fitted) > capacityError*max(fitted, c.stored/4) {
		c.problem("status said that %.3g bytes fit, and %.3g did", forecast, fitted)
	}
}

// skippedBytes returns what the slots lack because parts were written with a narrower scheme.
func (c *cluster) skippedBytes() (skipped float64) {
	for _, slots := range c.slotBytes() {
		for _, bytes := range slots {
			skipped += float64(slices.Max(slots) - bytes)
		}
	}
	return skipped
}

// checkFull checks that a cluster that refuses uploads has used the space that it could use if it were empty. The
// model never re-encodes parts that have a narrower scheme, so the space that earlier uploads skipped counts as used.
func (c *cluster) checkFull(skipped float64) {
	used, usable := skipped, float64(c.forecast().Capacity().Raw)
	for _, d := range c.drives {
		used += d.used
	}
	if used < usableShare*usable {
		c.problem("the cluster is full with %.3g of %.3g bytes in use", used, usable)
	}
}

// checkReopens checks that a full cluster that has got a node accepts uploads early. With zones, one
// node may not be enough.
func (c *cluster) checkReopens(ctx context.Context) {
	start, closed := c.moved, 0.0
	step := 3*gcGrace + time.Duration(float64(c.in.Capacity)/100/min(c.bandwidth(), c.link(), 256<<20))*time.Second
	for c.err == nil && len(c.place(c.currentView())) == 0 {
		before := c.moved
		if c.runFor(ctx, step); c.moved == before {
			break
		}
		closed = c.moved - start
	}
	c.runFor(ctx, forever)
	// A small cluster must free a slot on nearly every drive of a group, and a drive receives two at a time.
	least := c.slack() * float64(c.topology().Scheme().Total()+c.in.DrivesPerNode)
	if total := c.moved - start; closed > max(reopenShare*total, least) && len(c.place(c.currentView())) > 0 {
		c.problem("uploads were refused until %.3g of %.3g bytes had moved", closed, total)
	}
}

// checkMove checks that a move does not lower the fault tolerance, unless it restores lost chunks.
func (c *cluster) checkMove(m metadata.MoveSlot) {
	t, id := c.topology(), slotID{m.Group, m.Slot}
	g, from := t.Groups[m.Group], c.holder(id)
	state := t.DriveState(from.id).State
	if state >= metadata.DriveOut || !from.online() || !c.slot(id).reachable() {
		return
	}
	after := slices.Clone(g.Slots)
	after[m.Slot] = m.To
	level, nodes := c.tolerance(g.Slots, c.slots[g.ID], g.Scheme)
	levelAfter, nodesAfter := c.tolerance(after, c.slots[g.ID], g.Scheme)
	if state == metadata.DriveDraining { // the operator gives up these drives, and what they added
		level, nodes = min(level, g.Survives), 0
	}
	if levelAfter < level || nodesAfter < nodes && !g.Unsettled(m.Slot) {
		c.problem("a move (%s) lowers the fault tolerance of group %d from a %s (%d nodes) to a %s (%d nodes)", m.Reason, g.ID, level, nodes, levelAfter, nodesAfter)
	}
}
