package front

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/node/shares"
)

// conn is a client's connection as it is on the wire. It watches the client's pace.
type conn struct {
	net.Conn
	stall   time.Duration
	pace    pace
	stream  pace          // waits for as long as an endless response lasts; see BeginStream
	place   *shares.Lease // among all connections
	owes    bool          // the client owes more of a body; for the one reader at a time
	closing atomic.Bool   // the last record of TLS does not wait for a client that takes nothing

	mu       sync.Mutex
	deadline time.Time // for reading, as the server wants it; zero for none
	cut      bool      // nothing more is read, and no long answer written
}

// Read gives up when the client sent nothing for a while of what it owes.
func (c *conn) Read(p []byte) (n int, err error) {
	if c.owes {
		if err := c.limitRead(time.Now().Add(c.stall)); err != nil {
			return 0, err
		}
		c.pace.begin()
		defer func() { c.pace.end(n) }()
	}
	if n, err = c.Conn.Read(p); err != nil && c.isCut() {
		err = ErrCutOff
	}
	return n, err
}

func (c *conn) Close() error {
	c.place.Release()
	return c.Conn.Close()
}

// limitRead sets a deadline of our own, if it is before that of the server.
func (c *conn) limitRead(own time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cut {
		return ErrCutOff
	}
	if own.IsZero() || !c.deadline.IsZero() && c.deadline.Before(own) {
		own = c.deadline
	}
	return c.Conn.SetReadDeadline(own)
}

// SetReadDeadline is for the server.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	return c.Conn.SetReadDeadline(t)
}

// cutOff ends what the client sends, or takes of an answer. Who sent may still hear why.
func (c *conn) cutOff() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
	_ = c.Conn.SetDeadline(time.Unix(1, 0)) // wakes whoever waits; a closed one needs no waking
}

func (c *conn) isCut() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut
}

func (c *conn) Write(p []byte) (int, error) {
	return c.write(func(written int) (int, error) { return c.Conn.Write(p[written:]) })
}

// write calls send until it does not time out. It gives up when the client took nothing for a
// while. What it took shows in what the kernel still holds for it: a large send buffer takes more
// from us only in large steps, far apart for a slow client.
func (c *conn) write(send func(written int) (int, error)) (n int, err error) {
	held, idle := -1, time.Duration(0)
	c.pace.begin()
	for {
		step := min(c.stall-idle, paceStep)
		if err := c.SetWriteDeadline(time.Now().Add(step)); err != nil {
			return n, err
		}
		m, err := send(n)
		n += m
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			c.pace.end(m)
			return n, err
		}
		took := m
		if now, known := unsent(rawConn(c.Conn)); known {
			if held >= 0 {
				took += held - now
			}
			held = now
		}
		c.pace.look(took)
		if idle += step; took > 0 {
			idle = 0
		}
		switch {
		case c.isCut():
			return n, ErrCutOff
		case idle >= c.stall, c.closing.Load():
			return n, err
		}
	}
}

func (c *conn) CloseWrite() error { return closeWrite(rawConn(c.Conn)) }

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
