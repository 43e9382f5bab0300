package gossip

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/partstore/partstore/internal/layout"
)

// Log messages that report other nodes going offline and returning. Each is logged once per change, so a log
// handler that suppresses repeated messages should not drop them.
const (
	MessageUnreachable = "node is unreachable"
	MessageStopped     = "node has shut down"
	MessageBack        = "node is back online"
)

const (
	// stopNotice is the first byte of a stop notice, the message with which a node announces a graceful shutdown.
	// The node's ID follows. The message is needed because memberlist, the gossip library, reports that a node is
	// gone without saying whether the node left or failed. Earlier releases ignore the message.
	stopNotice = 1

	// stopNoticeLifetime is how long a stop notice is valid. If the sender goes offline within this time, its
	// absence counts as a graceful shutdown.
	stopNoticeLifetime = 10 * time.Second

	// absenceGrace is how long a node must be offline before its absence is logged. It leaves time for a late stop
	// notice to arrive, and for a node to refute a false suspicion.
	absenceGrace = time.Second
)

// absence describes a member that went offline and has not returned.
type absence struct {
	name, addr string
	gossipAddr string
	since      time.Time
	logged     bool
	stopped    bool // the member shut down gracefully; set when the absence is logged
}

// AnnounceStop tells the other members that this node is shutting down on purpose, so that they do not log a
// failure. It does not wait for acknowledgements. Call it before Leave.
func (c *Cluster) AnnounceStop() {
	list := c.list.Load()
	if list == nil {
		return
	}
	var others []memberlist.Address
	c.mu.Lock()
	for id, addr := range c.addrs {
		if id != c.id {
			others = append(others, memberlist.Address{Name: id.String(), Addr: addr})
		}
	}
	c.mu.Unlock()
	for _, to := range others {
		if err := list.SendToAddress(to, append([]byte{stopNotice}, c.id[:]...)); err != nil {
			c.log.Debug("cannot announce the shutdown", "addr", to.Addr, "err", err)
		}
	}
}

// NotifyMsg implements memberlist.Delegate. It records the stop notices of other members.
func (a announcer) NotifyMsg(b []byte) {
	if len(b) != 1+len(layout.NodeID{}) || b[0] != stopNotice {
		return
	}
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	a.c.stopNotices[layout.NodeID(b[1:])] = time.Now()
}

// Stopped reports whether a member is offline because it was shut down gracefully.
func (c *Cluster) Stopped(id layout.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, absent := c.absent[id]
	return absent && (a.stopped || c.announcedStop(id, a))
}

// announcedStop reports whether the member id sent a stop notice recently enough to explain the given absence. The
// caller must hold c.mu.
func (c *Cluster) announcedStop(id layout.NodeID, a absence) bool {
	at, ok := c.stopNotices[id]
	return ok && a.since.Sub(at) < stopNoticeLifetime
}

// noteAbsent records that m went offline, and wakes watchAbsences. The caller must hold c.mu.
func (c *Cluster) noteAbsent(m Member) {
	c.absent[m.ID] = absence{name: m.Name, addr: m.PeerAddr(), gossipAddr: c.addrs[m.ID], since: time.Now()}
	select {
	case c.lost <- struct{}{}:
	default:
	}
}

// notePresent records that m is online. If the absence of m was logged, notePresent logs its return.
func (c *Cluster) notePresent(m Member) {
	c.mu.Lock()
	a, absent := c.absent[m.ID]
	if absent {
		delete(c.absent, m.ID)
		delete(c.stopNotices, m.ID)
	}
	c.mu.Unlock()
	if a.logged {
		c.log.Info(MessageBack, "peer", m.Name, "addr", m.PeerAddr(), "offline_for", time.Since(a.since).Round(time.Second))
	}
}

// watchAbsences logs each member that goes offline, until ctx ends.
func (c *Cluster) watchAbsences(ctx context.Context) {
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.lost:
		case <-due:
		}
		if due = nil; c.logAbsences() {
			due = time.After(absenceGrace / 4)
		}
	}
}

// logAbsences logs each new absence that has lasted at least absenceGrace. It reports whether any shorter absences
// remain to be logged later.
func (c *Cluster) logAbsences() (waiting bool) {
	var toLog []absence
	c.mu.Lock()
	for id, a := range c.absent {
		switch {
		case a.logged:
		case time.Since(a.since) < absenceGrace:
			waiting = true
		default:
			a.logged, a.stopped = true, c.announcedStop(id, a)
			c.absent[id] = a
			toLog = append(toLog, a)
		}
	}
	c.mu.Unlock()
	for _, a := range toLog {
		if a.stopped {
			c.log.Info(MessageStopped, "peer", a.name, "addr", a.addr)
		} else {
			c.log.Warn(MessageUnreachable, "peer", a.name, "addr", a.addr)
		}
	}
	return waiting
}
