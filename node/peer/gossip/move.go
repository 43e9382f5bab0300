package gossip

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// This file changes the address of a running node. DESIGN.md gives the rules and their reasons.

// address is what a node announces: the host of its listeners, and the IP address of its gossip.
type address struct {
	host   string
	gossip net.IP
}

func (c *Cluster) gossipAddr(a address) string {
	return net.JoinHostPort(a.gossip.String(), strconv.Itoa(c.port))
}

// awaitMove returns when the node should announce another address than `current`. ok is false if ctx ends first.
func (c *Cluster) awaitMove(ctx context.Context, current address) (next address, ok bool) {
	for {
		if len(c.finder.known) == 0 {
			c.finder.keep(current) // the node's first peer is given this address
		}
		if tick.Sleep(ctx, tick.Left(c.rejoin/2)) != nil {
			return address{}, false
		}
		if next, ok = c.checkAddress(ctx, current); ok {
			return next, ctx.Err() == nil
		}
	}
}

// checkAddress returns a better address than `current`, if there is one. Otherwise it confirms `current` once it has been reached.
func (c *Cluster) checkAddress(ctx context.Context, current address) (next address, move bool) {
	c.mu.Lock()
	seen := c.contacts
	c.mu.Unlock()
	reached := seen.isReached(time.Now(), c.timeout)
	if reached && seen.confirmed {
		return current, false
	}
	c.finder.known, c.finder.working = c.knownAddrs(), nil
	if reached {
		c.finder.working = c.finder.detected(current)
	} else if seen.isOneWay(c.timeout) {
		c.finder.tryOther(current, seen.source)
	}
	host, gossip, err := c.finder.find(ctx)
	if next = (address{host, gossip}); err == nil && c.isMove(ctx, current, next) {
		return next, true
	}
	if reached {
		c.finder.keep(current)
		c.finder.trial = nil
		c.mu.Lock()
		c.contacts.confirmed, c.lastConfirmed = true, c.gossipAddr(current)
		c.mu.Unlock()
	}
	return current, false
}

// isMove reports whether `next` differs from `current` in a way that could help other nodes.
func (c *Cluster) isMove(ctx context.Context, current, next address) bool {
	switch {
	case next.gossip.IsLoopback():
		return false
	case next.host != current.host:
		return true
	case next.gossip.Equal(current.gossip):
		return false
	case current.gossip.IsLoopback():
		return true
	}
	// The host is a name. If it has several addresses, DNS may only have changed their order.
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ips, err := c.names.LookupNetIP(ctx, "ip", current.host)
	return err == nil && !slices.ContainsFunc(ips, func(ip netip.Addr) bool { return current.gossip.Equal(ip.AsSlice()) })
}

// vacatedBy returns the IP address that a returning member had before, or nil if any member still has that address.
func (c *Cluster) vacatedBy(id layout.NodeID) net.IP {
	c.mu.Lock()
	defer c.mu.Unlock()
	former := ipOf(c.absent[id].gossipAddr)
	for _, addr := range c.addrs {
		if former.Equal(ipOf(addr)) {
			return nil
		}
	}
	return former
}

// retire stops a memberlist, which cannot change its address, and forgets the members that it has reported. The caller must
// hold c.lifecycle and c.updating.
func (c *Cluster) retire(list *memberlist.Memberlist) error {
	// The other members accept a new address only from a node that has left or is dead.
	if err := list.Leave(time.Second); err != nil {
		c.log.Debug("not all nodes were told that the former address is out of use", "err", err)
	}
	c.events.Lock()
	c.retired++
	c.events.Unlock()
	for _, m := range c.Members() {
		if m.ID != c.id {
			c.markGone(m.ID)
		}
	}
	return list.Shutdown()
}

// ifCurrent calls handle unless l belongs to a retired memberlist, whose timers and connections can still cause events.
func (l listener) ifCurrent(handle func()) {
	l.c.events.Lock()
	defer l.c.events.Unlock()
	if l.number == l.c.retired {
		handle()
	}
}

// sharedTransport keeps the sockets open when a memberlist shuts down, so that the next one can use them.
type sharedTransport struct{ memberlist.Transport }

func (sharedTransport) Shutdown() error { return nil }
