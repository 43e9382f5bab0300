package fleetsim

import (
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

type slotID struct {
	group layout.GroupID
	slot  uint8
}

// slot is the data of one slot, divided by the drives that have it.
type slot []piece

type piece struct {
	bytes float64
	on    []*drive // none: it is lost and must be rebuilt
}

func (p piece) reachable() bool { return slices.ContainsFunc(p.on, (*drive).online) }

func (s slot) bytes() (sum float64) {
	for _, p := range s {
		sum += p.bytes
	}
	return sum
}

func (s slot) reachable() bool {
	return !slices.ContainsFunc(s, func(p piece) bool { return !p.reachable() })
}

// with adds bytes that the given drives have.
func (s slot) with(bytes float64, on ...*drive) slot {
	for i, p := range s {
		if slices.Equal(p.on, on) {
			s[i].bytes += bytes
			return s
		}
	}
	return append(s, piece{bytes, on})
}

func (c *cluster) slot(id slotID) *slot { return &c.slots[id.group][id.slot] }

func (c *cluster) holder(id slotID) *drive {
	return c.byID[c.topology().Groups[id.group].Slots[id.slot]]
}

// lacks returns how many bytes of some slots a drive does not have.
func (c *cluster) lacks(d *drive, slots []slotID) (bytes float64) {
	for _, id := range slots {
		for _, p := range *c.slot(id) {
			if !slices.Contains(p.on, d) {
				bytes += p.bytes
			}
		}
	}
	return bytes
}

func (c *cluster) slotBytes() layout.SlotBytes {
	bytes := layout.NewSlotBytes(c.topology().Groups)
	for g, slots := range c.slots {
		for i, s := range slots {
			bytes[g][i] = int64(s.bytes())
		}
	}
	return bytes
}

// destroy removes the data of a drive.
func (c *cluster) destroy(d *drive) {
	d.failed, d.used, d.sweep = true, 0, nil
	c.strays = slices.DeleteFunc(c.strays, func(s stray) bool { return s.on == d })
	for _, slots := range c.slots {
		for _, s := range slots {
			for i := range s {
				s[i].on = slices.DeleteFunc(s[i].on, func(other *drive) bool { return other == d })
			}
		}
	}
	c.changed()
}

type sampleAttempt struct {
	id    layout.AttemptID
	start layout.GroupID
}

// sampleAttempts returns one attempt for each group that accepts parts, with which Place begins its
// search at that group. Together they stand for all uploads.
func (c *cluster) sampleAttempts() []sampleAttempt {
	if c.attempts != nil {
		return c.attempts
	}
	all := &layout.View{Groups: c.topology().Groups, Drives: map[layout.DriveID]layout.DriveStatus{}}
	for _, d := range c.drives {
		all.Drives[d.id] = layout.DriveStatus{Writable: true}
	}
	missing := map[layout.GroupID]bool{}
	for _, g := range all.Groups {
		if !g.Old {
			missing[g.ID] = true
		}
	}
	for len(missing) > 0 {
		attempt := layout.AttemptID(c.newID())
		if p, err := layout.Place(all, attempt, -1); err != nil {
			c.fail(err)
			break
		} else if missing[p.Group.ID] {
			delete(missing, p.Group.ID)
			c.attempts = append(c.attempts, sampleAttempt{id: attempt, start: p.Group.ID})
		}
	}
	return c.attempts
}

// narrowSample bounds the uploads that are placed at a time if no group is whole, because Place then
// looks at all groups for each.
const narrowSample = 256

// steeringStep is how much of a drive uploads fill before the nodes count the parts again.
const steeringStep = 0.05

// upload stores objects until so many bytes are stored or uploads are refused. It takes no time.
func (c *cluster) upload(bytes float64) (stored float64) {
	for stored < bytes {
		c.view = nil
		perByte := c.place(c.currentView())
		if len(perByte) == 0 {
			break
		}
		rates := map[*drive]float64{}
		for _, w := range perByte {
			rates[c.holder(w.slot)] += w.bytes
		}
		amount := bytes - stored
		for d, rate := range rates { // the uploads in flight when a drive fills up go a little further
			amount = min(amount, (c.clientSpace(d)+float64(layout.HealReserve(d.capacity))/4)/rate)
			amount = min(amount, steeringStep*float64(d.capacity)/rate)
		}
		for _, w := range perByte {
			d, s := c.holder(w.slot), c.slot(w.slot)
			*s = s.with(amount*w.bytes, d)
			d.used += amount * w.bytes
			c.noteUpload(d, w.slot, amount*w.bytes)
		}
		stored = math.Nextafter(stored+amount, math.Inf(1))
	}
	c.view, c.stored = nil, c.stored+stored
	return stored
}

type write struct {
	slot  slotID
	bytes float64
}

// place returns what one byte of uploads writes to each slot, or nothing if they are refused.
func (c *cluster) place(view *layout.View) (writes []write) {
	attempts := c.sampleAttempts()
	steering, total := c.steering(), 0.0
	for i := 0; i < len(attempts); i++ {
		p, err := layout.Place(view, attempts[i].id, -1)
		if err != nil {
			return nil
		}
		if i == 0 && p.Scheme != p.Group.Scheme {
			attempts = attempts[:min(len(attempts), narrowSample)]
		}
		weight := steering.Weight(attempts[i].start)
		total += weight
		for _, slot := range p.Slots {
			writes = append(writes, write{slotID{p.Group.ID, slot}, weight / float64(p.Scheme.Data)})
		}
	}
	for i := range writes {
		writes[i].bytes /= total
	}
	return writes
}

func (c *cluster) steering() layout.Steering {
	f := c.fleet()
	var in []layout.Candidate
	for _, d := range c.drives {
		if _, departs := f.Departures[d.id]; !departs {
			in = append(in, f.Places[d.id])
		}
	}
	return layout.Steer(c.topology().Groups, f.Bytes, in)
}

// remove deletes a share of all objects. No drive may be offline.
func (c *cluster) remove(share float64) {
	for _, slots := range c.slots {
		for _, s := range slots {
			for i, p := range s {
				for _, d := range p.on {
					d.used -= share * p.bytes
				}
				s[i].bytes -= share * p.bytes
			}
		}
	}
	c.stored -= share * c.stored
	c.changed()
}
