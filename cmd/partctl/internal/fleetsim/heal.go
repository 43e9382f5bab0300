package fleetsim

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Healing is modelled as in node/storage/repair. A drive heals all its arriving slots in one sweep and settles
// them at its end. It copies what an online drive has and rebuilds the rest. rates.go says how fast.
// Former holders free their copies after gc_grace.

// stray is a copy that is no longer needed.
type stray struct {
	on    *drive
	bytes float64
	due   time.Time
}

// forever stands for no limit.
const forever = 50 * year

// runFor lets time pass. With forever, it returns once nothing is left to do.
func (c *cluster) runFor(ctx context.Context, limit time.Duration) {
	for end := c.now.Add(limit); ; {
		c.decide(ctx)
		if c.fail(ctx.Err()); c.err != nil || !c.now.Before(end) {
			return
		}
		jobs, next := c.jobs(), end
		for _, j := range jobs {
			next = earlier(next, c.now.Add(time.Duration(min(j.bytes/j.rate, forever.Seconds())*float64(time.Second))+time.Millisecond))
		}
		for _, look := range c.looks {
			next = earlier(next, look)
		}
		for _, s := range c.strays {
			if s.on.online() {
				next = earlier(next, s.due)
			}
		}
		if next.Equal(end) && limit == forever {
			return
		}
		c.advance(ctx, jobs, max(next.Sub(c.now), time.Millisecond))
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// maxDecisions bounds the decisions at one instant and the moves of one event, to detect a controller that never ends.
const maxDecisions = 200_000

// decide lets the controller make all decisions that are due.
func (c *cluster) decide(ctx context.Context) {
	c.looks = slices.DeleteFunc(c.looks, func(t time.Time) bool { return !t.After(c.now) })
	for before := -1; before != c.registry.commands && c.err == nil; {
		before = c.registry.commands
		_, err := c.controller.Step(ctx)
		c.fail(err)
		c.checkEnds()
	}
}

// job is what a drive is healing.
type job struct {
	drive *drive
	bytes float64 // until it is finished or full
	rate  float64 // bytes written per second
	uses  []use
}

func (c *cluster) jobs() (jobs []job) {
	for _, n := range c.nodes {
		for _, d := range n.drives {
			if !d.online() || len(d.arriving) == 0 {
				continue
			}
			if len(d.sweep) == 0 {
				d.sweep = slices.DeleteFunc(slices.Clone(d.arriving), func(id slotID) bool { return !c.healable(d, id) })
			}
			d.sweep = slices.DeleteFunc(d.sweep, func(id slotID) bool { return !c.healable(d, id) })
			if bytes := c.lacks(d, d.sweep); len(d.sweep) > 0 && (bytes < 1 || d.free() >= 1) {
				jobs = append(jobs, job{drive: d, bytes: min(bytes, d.free()), uses: c.uses(d, bytes)})
			}
		}
	}
	setRates(jobs)
	return jobs
}

// healable reports whether a drive can get all of a slot now.
func (c *cluster) healable(d *drive, id slotID) bool {
	others := 0
	for i, s := range c.slots[id.group] {
		if i != int(id.slot) && s.reachable() {
			others++
		}
	}
	return others >= int(c.topology().Groups[id.group].Scheme.Data) || c.slot(id).reachable() || c.lacks(d, []slotID{id}) < 1
}

func (c *cluster) advance(ctx context.Context, jobs []job, elapsed time.Duration) {
	c.noteTime(elapsed, len(jobs) > 0)
	c.now, c.view = c.now.Add(elapsed), nil
	c.fail(c.registry.SetTime(layout.RegistryTime(c.now.Sub(beginning).Milliseconds())))
	for _, j := range jobs {
		left := c.lacks(j.drive, j.drive.sweep)
		written := min(j.rate*elapsed.Seconds(), j.bytes)
		if written > left-1 {
			c.heal(j.drive, 1)
			c.settle(ctx, j.drive)
		} else {
			c.heal(j.drive, written/left)
		}
		c.checkSpace(j.drive, written)
	}
	c.strays = slices.DeleteFunc(c.strays, func(s stray) bool {
		if !s.on.online() || s.due.After(c.now) {
			return false
		}
		s.on.used -= s.bytes
		c.lookSoon()
		return true
	})
}

// lookSoon has the controller look again once it has new reports from the nodes.
func (c *cluster) lookSoon() {
	if at := c.now.Add(askDelay); !slices.ContainsFunc(c.looks, at.Equal) {
		c.looks = append(c.looks, at)
	}
}

// heal gives a drive a share of what its sweep lacks.
func (c *cluster) heal(d *drive, share float64) {
	for _, id := range d.sweep {
		var after slot
		for _, p := range *c.slot(id) {
			if !slices.Contains(p.on, d) {
				bytes := share * p.bytes
				after = after.with(bytes, append(slices.Clone(p.on), d)...)
				p.bytes, d.used, c.moved = p.bytes-bytes, d.used+bytes, c.moved+bytes
			}
			if p.bytes > 0 {
				after = after.with(p.bytes, p.on...)
			}
		}
		*c.slot(id) = after
	}
}

func (c *cluster) settle(ctx context.Context, d *drive) {
	groups := c.topology().Groups
	for _, id := range d.sweep {
		c.fail(c.registry.changed(c.registry.SettleSlot(ctx, metadata.SettledSlot{Group: id.group, Slot: id.slot, Epoch: groups[id.group].Move(id.slot).Epoch})))
		s := c.slot(id)
		for _, p := range *s {
			for _, other := range p.on {
				if other != d {
					c.strays = append(c.strays, stray{other, p.bytes, c.now.Add(gcGrace)})
				}
			}
		}
		*s = slot{{s.bytes(), []*drive{d}}}
	}
	d.arriving, d.sweep = slices.DeleteFunc(d.arriving, func(id slotID) bool { return slices.Contains(d.sweep, id) }), nil
	c.lookSoon()
}
