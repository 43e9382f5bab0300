package node

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// backlog is what a census found left to do, in bytes.
type backlog struct {
	heal   progress // chunks that this node's stores lack
	queued int64    // chunks, of any node, in slots that are yet to be given to other stores
	scheme progress // parts in old groups, of the whole cluster
}

// progress is how far some work has come since a node last saw none of it.
type progress struct {
	Left    int64   `json:"left"`
	Done    int64   `json:"done"`
	Seconds float64 `json:"seconds"` // that it took
}

// pace is what is done in a second.
func (p progress) pace() float64 {
	if p.Seconds <= 0 {
		return 0
	}
	return float64(p.Done) / p.Seconds
}

// backlogCounter finds the backlog in one census after the other.
type backlogCounter struct {
	node *Node

	last    backlog
	at      time.Time // of the last
	written int64     // by the node's healers until then

	// Of the census under way.
	now     backlog
	view    *layout.View
	own     map[layout.StoreID]*localStore
	leaving map[layout.StoreID]bool
}

func (c *backlogCounter) begin() {
	c.now, c.view = backlog{}, c.node.currentView()
	c.own, c.leaving = map[layout.StoreID]*localStore{}, map[layout.StoreID]bool{}
	for _, s := range c.node.ownStores() {
		c.own[s.ID()] = s
	}
	topology, _ := c.node.registry.LocalTopology()
	for _, duty := range topology.Duties {
		c.leaving[duty.Store] = duty.State != metadata.DutyIn
	}
}

// add counts a part. It asks the index of a store, not its drive.
func (c *backlogCounter) add(l layout.Layout) {
	group, known := c.view.GroupOf(l)
	if !known || len(l.Slots) == 0 {
		return
	}
	if group.Old {
		c.now.scheme.Left += l.Size
	}
	for i, slot := range l.Slots {
		if holder := group.Slots[slot]; c.leaving[holder] {
			c.now.queued += l.Scheme.ChunkSize(l.Size)
		} else if store := c.own[holder]; store != nil {
			if _, there := store.Size(l.Chunk(i)); !there {
				c.now.heal.Left += l.Scheme.ChunkSize(l.Size)
			}
		}
	}
}

// end returns what was found, with what was done since the work began. While slots move that is
// one work for all nodes, also for those that have nothing left.
func (c *backlogCounter) end() backlog {
	var written int64
	for _, s := range c.own {
		written += s.healer.Written()
	}
	b, seconds := c.now, time.Since(c.at).Seconds()
	if !c.at.IsZero() && (b.heal.Left+b.queued > 0 || admin.CountGroups(c.view).Moving > 0) {
		b.heal.follow(c.last.heal, written-c.written, seconds)
	}
	if !c.at.IsZero() && b.scheme.Left > 0 {
		b.scheme.follow(c.last.scheme, max(0, c.last.scheme.Left-b.scheme.Left), seconds)
	}
	c.last, c.at, c.written = b, time.Now(), written
	return b
}

// follow goes on from earlier progress. A time in which nothing was done, as in a pause, says
// nothing of the pace.
func (p *progress) follow(before progress, done int64, seconds float64) {
	p.Done, p.Seconds = before.Done+done, before.Seconds
	if done > 0 {
		p.Seconds += seconds
	}
}
