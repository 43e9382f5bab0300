package fleetsim

import (
	"cmp"
	"math"
	"slices"
)

// usedShare is how much of a drive's or link's speed healing gets.
const usedShare = 0.7

// resource is a drive, one direction of a link, or a node's heal_bandwidth.
type resource struct {
	rate   float64 // bytes per second
	demand float64 // bytes that pass it while each job writes one
}

// use is how many bytes pass a resource for each byte that a job writes.
type use struct {
	of    *resource
	bytes float64
}

func (c *cluster) link() float64 { return cmp.Or(float64(c.in.Link), 10e9/8) }

func (c *cluster) bandwidth() float64 { return cmp.Or(float64(c.in.Bandwidth), math.Inf(1)) }

// uses lists what a drive's sweep needs, if it lacks so many bytes. A copy is read from one drive, and
// a rebuild reads evenly from the rest of its group.
func (c *cluster) uses(d *drive, lacks float64) []use {
	uses := []use{{&d.transfer, 1}, {&d.node.bandwidth, 1}}
	read := func(from *drive, bytes float64) {
		share := bytes / max(lacks, 1)
		uses = append(uses, use{&from.transfer, share}, use{&d.node.bandwidth, share})
		if from.node != d.node {
			uses = append(uses, use{&from.node.sending, share}, use{&d.node.receiving, share})
		}
	}
	for _, id := range d.sweep {
		for _, p := range *c.slot(id) {
			if slices.Contains(p.on, d) || p.bytes == 0 {
				continue
			}
			if from := p.source(); from != nil {
				read(from, p.bytes)
				continue
			}
			sources := c.sources(id)
			for _, from := range sources {
				read(from, p.bytes*float64(c.topology().Groups[id.group].Scheme.Data)/float64(len(sources)))
			}
		}
	}
	return uses
}

// source returns an online drive that has the piece, or nil.
func (p piece) source() *drive {
	if i := slices.IndexFunc(p.on, (*drive).online); i >= 0 {
		return p.on[i]
	}
	return nil
}

// sources returns a drive for each other slot of the group that can be read.
func (c *cluster) sources(id slotID) (drives []*drive) {
	for i, s := range c.slots[id.group] {
		if i != int(id.slot) && len(s) > 0 && s.reachable() {
			drives = append(drives, s[0].source())
		}
	}
	return drives
}

// setRates gives each job the rate that its busiest resource could give to all of its users. What a slower
// user leaves is not handed on, so the rates are never too high.
func setRates(jobs []job) {
	for _, j := range jobs {
		for _, u := range j.uses {
			u.of.demand = 0
		}
	}
	for _, j := range jobs {
		for _, u := range j.uses {
			u.of.demand += u.bytes
		}
	}
	for i, j := range jobs {
		jobs[i].rate = math.Inf(1)
		for _, u := range j.uses {
			jobs[i].rate = min(jobs[i].rate, u.of.rate/u.of.demand)
		}
	}
}
