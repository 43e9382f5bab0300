package gossip

import (
	"net"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/partstore/partstore/internal/layout"
)

// contacts is what gossip's own traffic shows about the address that this node announces. It starts empty for each address.
type contacts struct {
	reached time.Time // when another member last reached this node at the address
	// the first and the latest news from other members since they stopped reaching this node
	firstHeard, lastHeard time.Time
	source                net.IP // the local address of the latest connection to another machine
	confirmed             bool   // the address was reached, and the node has no better one
}

// These durations are multiples of the probe timeout. With its default, they are 2 and 5 seconds.
const (
	reachedTimeouts = 20 // how long one contact shows that the address works
	oneWayTimeouts  = 50 // how long contact must be one-way before the node tries another address
)

func (k *contacts) noteReached(now time.Time) {
	k.reached, k.firstHeard, k.lastHeard = now, time.Time{}, time.Time{}
}

func (k *contacts) noteHeard(now time.Time, probeTimeout time.Duration) {
	if k.isReached(now, probeTimeout) {
		return
	}
	if k.firstHeard.IsZero() {
		k.firstHeard = now
	}
	k.lastHeard = now
}

func (k *contacts) isReached(now time.Time, probeTimeout time.Duration) bool {
	return now.Sub(k.reached) < reachedTimeouts*probeTimeout
}

// isOneWay reports whether other members keep responding to this node, but do not reach it. Silence never counts.
func (k *contacts) isOneWay(probeTimeout time.Duration) bool {
	return k.lastHeard.Sub(k.firstHeard) > oneWayTimeouts*probeTimeout
}

// Confirmed reports whether the address that Addr returned for a member is worth saving. For this node, another
// member must have reached it there. For another member, this node must have.
func (c *Cluster) Confirmed(id layout.NodeID, addr string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if id == c.id {
		return c.contacts.confirmed && c.addrs[id] == addr
	}
	return c.responded[addr]
}

// NotifyPingComplete implements memberlist.PingDelegate. An acknowledgement proves both addresses, because memberlist
// sends it to the announced address of the node that pinged, not to the source of the packet.
func (l listener) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	l.c.pings.NotifyPingComplete(n, rtt, payload)
	l.ifCurrent(func() {
		l.c.mu.Lock()
		defer l.c.mu.Unlock()
		l.c.contacts.noteReached(time.Now())
		l.c.responded[n.Address()] = true
	})
}

// AckPayload implements memberlist.PingDelegate.
func (listener) AckPayload() []byte { return nil }

// NotifyAlive implements memberlist.AliveDelegate. memberlist calls it for every announcement that arrives, even a known one.
func (l listener) NotifyAlive(n *memberlist.Node) error {
	if n.Name != l.c.id.String() {
		l.c.mu.Lock()
		defer l.c.mu.Unlock()
		l.c.contacts.noteHeard(time.Now(), l.c.timeout)
	}
	return nil
}

// noteStream records a TCP connection of gossip. These also confirm addresses where pings are blocked or late.
func (c *Cluster) noteStream(conn net.Conn, incoming bool) {
	local, remote := conn.LocalAddr().String(), conn.RemoteAddr().String()
	if ipOf(local).Equal(ipOf(remote)) {
		return // the node may have connected to itself
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !incoming {
		c.responded[remote] = true
		if !ipOf(local).IsLoopback() {
			c.contacts.source = ipOf(local)
		}
		return
	}
	for _, member := range c.addrs {
		if local == c.addrs[c.id] && ipOf(member).Equal(ipOf(remote)) {
			c.contacts.noteReached(time.Now())
		}
	}
}
