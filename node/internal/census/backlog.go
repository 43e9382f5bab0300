package census

import (
	"cmp"
	"math"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/plan"
)

// backlog is what a census found left to do, in bytes.
type backlog struct {
	heal   Progress // chunks that this node's stores lack
	queued int64    // chunks, of any node, in slots that are yet to be given to other stores
	scheme Progress // parts in old groups, of the whole cluster
}

// Progress is how far some work has come since a node last saw none of it.
type Progress struct {
	Left    int64   `json:"left"`
	Done    int64   `json:"done"`
	Seconds float64 `json:"seconds"` // that it took
	// Rate is what was recently done in a second, if the work has lasted long enough to tell.
	Rate float64 `json:"rate,omitempty"`

	working bool // something was done since the previous census
}

// Pace is what is done in a second.
func (p Progress) Pace() float64 {
	if p.Seconds <= 0 {
		return 0
	}
	return float64(p.Done) / p.Seconds
}

// backlogCounter finds the backlog in one census after the other.
type backlogCounter struct {
	cfg Config

	last    backlog
	at      time.Time // of the last
	written int64     // by the node's healers until then

	scan backlogScan // of the census under way
}

func (c *backlogCounter) begin() {
	c.scan = backlogScan{view: c.cfg.View.Current(), own: map[layout.StoreID]chunkIndex{}, leaving: map[layout.StoreID]bool{}}
	for _, s := range c.cfg.Drives.List() {
		c.scan.own[s.ID()] = s
	}
	topology, _ := c.cfg.Registry.LocalTopology()
	for _, drive := range topology.Duties {
		c.scan.leaving[drive.Store] = drive.State != metadata.DutyIn
	}
}

// chunkIndex is the in-memory index of a local drive.
type chunkIndex interface {
	Size(layout.ChunkID) (size int64, there bool)
	Usage() chunkstore.Usage
}

// backlogScan compares parts with the cluster and this node's drives. It causes no I/O.
type backlogScan struct {
	view    *layout.View
	own     map[layout.StoreID]chunkIndex
	leaving map[layout.StoreID]bool
}

// estimate returns the backlog of counted parts. What a drive lacks is the chunks that are not
// recorded as durable, or the difference from the number that it should have if that is more.
func (s *backlogScan) estimate(tallies []layout.Tally) (b backlog) {
	type expected struct{ chunks, bytes, notDurable int64 }
	drives := map[layout.StoreID]*expected{}
	for id := range s.own {
		drives[id] = &expected{}
	}
	plan.EachTally(tallies, s.view.Groups, func(g layout.Group, t layout.Tally) {
		if g.Old {
			b.scheme.Left += t.Bytes
		}
		for i, slot := range t.Layout.Slots {
			if holder := g.Slots[slot]; s.leaving[holder] {
				b.queued += t.ChunkBytes
			} else if e := drives[holder]; e != nil {
				e.chunks, e.bytes = e.chunks+t.Parts, e.bytes+t.ChunkBytes
				if !t.Layout.IsDurable(i) {
					e.notDurable += t.ChunkBytes
				}
			}
		}
	})
	for id, e := range drives {
		if e.chunks > 0 {
			absent := float64(e.chunks-int64(s.own[id].Usage().Chunks)) / float64(e.chunks)
			b.heal.Left += max(e.notDurable, int64(absent*float64(e.bytes)))
		}
	}
	return b
}

// missing returns exactly how many bytes of a part this node's drives lack.
func (s *backlogScan) missing(l layout.Layout) (bytes int64) {
	group, known := s.view.GroupOf(l)
	if !known {
		return 0
	}
	for i, slot := range l.Slots {
		if store := s.own[group.Slots[slot]]; store != nil && !s.leaving[group.Slots[slot]] {
			if _, there := store.Size(l.Chunk(i)); !there {
				bytes += l.Scheme.ChunkSize(l.Size)
			}
		}
	}
	return bytes
}

// end returns what was found, with what was done since the work began. While slots move that is
// one work for all nodes, also for those that have nothing left.
func (c *backlogCounter) end(b backlog) backlog {
	var written int64
	for _, s := range c.cfg.Drives.List() {
		written += s.Workers().Healer.Written()
	}
	seconds := time.Since(c.at).Seconds()
	if !c.at.IsZero() && (b.heal.Left+b.queued > 0 || admin.CountGroups(c.scan.view).Moving > 0) {
		b.heal.follow(c.last.heal, written-c.written, seconds)
	}
	if !c.at.IsZero() && b.scheme.Left > 0 {
		b.scheme.follow(c.last.scheme, max(0, c.last.scheme.Left-b.scheme.Left), seconds)
	}
	c.last, c.at, c.written = b, time.Now(), written
	return b
}

// rateMemory is about how long a progress remembers an earlier rate.
const rateMemory = 20 * time.Second

// follow goes on from earlier progress. A time in which nothing was done, as in a pause, says
// nothing of the pace.
func (p *Progress) follow(before Progress, done int64, seconds float64) {
	p.Done, p.Seconds = before.Done+done, before.Seconds
	if done > 0 {
		p.Seconds += seconds
	}
	p.working = done > 0
	if p.Rate = before.Rate; p.working && before.working && before.Left > 0 && p.Left > 0 { // the work went on all the time
		rate := float64(done) / seconds
		p.Rate = rate + (cmp.Or(before.Rate, rate)-rate)*math.Exp(-seconds/rateMemory.Seconds())
	}
}
