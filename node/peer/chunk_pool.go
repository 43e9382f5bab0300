package peer

import (
	"sync"
	"time"
)

// maxIdleConns limits the idle connections that a pool keeps for each node.
const maxIdleConns = 128

// connPool keeps idle connections to other nodes for reuse. It holds connections that were upgraded from HTTP to
// transfer chunks or calls, which net/http does not pool. A target is a node ID with its address.
type connPool struct {
	mu     sync.Mutex
	idle   map[target][]*chunkConn // for each target, the most recently used connection is last
	timer  *time.Timer             // runs prune; nil if it is not scheduled
	closed bool
}

// take returns an idle connection that appears to be alive, or nil. A server sends nothing on an idle connection,
// so pending input means that the peer has closed it. take discards such connections, so that a restart of the
// peer does not make the next requests fail.
func (p *connPool) take(to target) *chunkConn {
	for {
		c := p.pop(to)
		if c == nil || !c.hasInput() {
			return c
		}
		_ = c.conn.Close()
	}
}

func (p *connPool) pop(to target) *chunkConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := p.idle[to]
	if len(list) == 0 {
		return nil
	}
	c := list[len(list)-1]
	list[len(list)-1] = nil
	p.idle[to] = list[:len(list)-1]
	return c
}

func (p *connPool) put(c *chunkConn) {
	c.reused, c.idle = true, time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	list := p.idle[c.to]
	if p.closed || len(list) == maxIdleConns {
		_ = c.conn.Close()
		return
	}
	if p.idle == nil {
		p.idle = make(map[target][]*chunkConn)
	}
	p.idle[c.to] = append(list, c)
	if p.timer == nil {
		p.timer = time.AfterFunc(idleTimeout/4, p.prune)
	}
}

// prune closes the connections that have been idle for at least half of idleTimeout. The server closes a
// connection after the whole idleTimeout, so the client closes first and does not pick a connection that the
// server is about to close.
func (p *connPool) prune() {
	p.mu.Lock()
	defer p.mu.Unlock()
	left := false
	for to, list := range p.idle {
		old := 0
		for old < len(list) && time.Since(list[old].idle) >= idleTimeout/2 {
			_ = list[old].conn.Close()
			old++
		}
		if list = append(list[:0], list[old:]...); len(list) == 0 {
			delete(p.idle, to)
			continue
		}
		p.idle[to], left = list, true
	}
	p.timer = nil
	if left && !p.closed {
		p.timer = time.AfterFunc(idleTimeout/4, p.prune)
	}
}

func (p *connPool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	if p.timer != nil {
		p.timer.Stop()
	}
	for _, list := range p.idle {
		for _, c := range list {
			_ = c.conn.Close()
		}
	}
	p.idle = nil
}
