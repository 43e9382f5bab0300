package gossip

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

// Refresh asks the given members directly for their current announcements (see Member), even if they appear to be
// offline. This is useful because gossip takes up to a second to report that a node is back. Refresh returns when
// all members have responded or failed, or when ctx ends. Concurrent calls share one request to each member.
func (c *Cluster) Refresh(ctx context.Context, ids []layout.NodeID) {
	var exchanges []<-chan struct{}
	for _, id := range ids {
		if done := c.exchangeWith(id); done != nil {
			exchanges = append(exchanges, done)
		}
	}
	for _, done := range exchanges {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// exchangeWith starts a state exchange with the member id, unless an exchange is already running. In a state
// exchange, memberlist (the gossip library) connects to the member over TCP, and both sides send all the
// announcements that they know.
//
// exchangeWith returns a channel that is closed when the exchange ends. It returns nil if id is this node, if the
// member's address is unknown, or if gossip is not running.
func (c *Cluster) exchangeWith(id layout.NodeID) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if done, running := c.exchanges[id]; running {
		return done
	}
	addr, online := c.addrs[id]
	if !online {
		addr = c.absent[id].gossipAddr
	}
	list := c.list.Load()
	if addr == "" || id == c.id || list == nil || c.ended.Load() {
		return nil
	}
	done := make(chan struct{})
	c.exchanges[id] = done
	go func() { // memberlist's TCP timeout limits how long this goroutine runs
		if _, err := list.Join([]string{addr}); err != nil {
			c.log.Debug("cannot ask a node for its state", "addr", addr, "err", err)
		}
		c.mu.Lock()
		delete(c.exchanges, id)
		c.mu.Unlock()
		close(done)
	}()
	return done
}
