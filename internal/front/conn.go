package front

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/shares"
)

// conn wraps the socket of a client connection, below TLS and HTTP. A read or write fails if the client makes no
// progress for as long as the timeout `stall`. The field `pace` measures the client's speed, so that the node can
// disconnect a slow client if other requests need the memory that the client holds.
type conn struct {
	net.Conn
	stall      func() time.Duration
	pace       pace
	stream     pace          // measures the time spent in an endless response, such as a stream of events; see BeginStream
	lease      *shares.Lease // counts this connection against the node's connection limit
	awaitsBody bool          // true while more of a request body is expected; only the reading goroutine uses this
	// closing is set before the TLS layer is closed, so that sending the TLS close alert does not wait for a
	// stalled client.
	closing atomic.Bool
	// stalled is set once a request body has timed out. Later reads fail at once. Otherwise net/http would wait for the
	// rest before it responds, and then reuse a connection whose context it has canceled.
	stalled atomic.Bool

	mu       sync.Mutex
	deadline time.Time // the read deadline that the HTTP server has set; zero for none
	cut      bool      // true once cutOff has been called

	interrupted bool // deadline had passed when it was set: the server has ended a read, and nothing has timed out
}

// Read reads from the socket. In the middle of a request body, it times out if the client sends nothing for
// c.stall.
func (c *conn) Read(p []byte) (n int, err error) {
	if c.stalled.Load() {
		return 0, os.ErrDeadlineExceeded
	}
	if c.awaitsBody {
		if err := c.limitRead(time.Now().Add(c.stall())); err != nil {
			return 0, err
		}
		c.pace.begin()
		defer func() { c.pace.end(n) }()
	}
	if n, err = c.Conn.Read(p); err != nil && c.isCut() {
		err = ErrCutOff
	}
	if c.awaitsBody && errors.Is(err, os.ErrDeadlineExceeded) {
		c.stalled.Store(true)
	}
	return n, err
}

// hasStalled reports whether the body of the request with this context has timed out.
func hasStalled(ctx context.Context) bool {
	c, ok := ctx.Value(connKey{}).(*conn)
	return ok && c.stalled.Load()
}

func (c *conn) Close() error {
	c.lease.Release()
	return c.Conn.Close()
}

// limitRead sets the socket's read deadline to the given time or to the HTTP server's deadline, whichever is
// earlier. A zero time means no deadline.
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

// SetReadDeadline is called by the HTTP server. It records the deadline for limitRead.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline, c.interrupted = t, !t.IsZero() && t.Before(time.Now())
	return c.Conn.SetReadDeadline(t)
}

func (c *conn) isInterrupted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.interrupted
}

// cutOff disconnects the client. It makes pending and future reads fail with ErrCutOff. A write fails in the same
// way if it has to wait for the client. Writes that do not wait still succeed, so a client that was uploading can
// receive an error response.
func (c *conn) cutOff() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
	_ = c.Conn.SetDeadline(time.Unix(1, 0)) // wakes blocked calls; fails only if already closed
}

func (c *conn) isCut() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut
}

func (c *conn) Write(p []byte) (int, error) {
	return c.write(func(written int) (int, error) { return c.Conn.Write(p[written:]) })
}

// write calls the function `send` repeatedly until a call returns without a timeout. It passes the number of bytes
// written so far, so that the next call can continue from there. Each call has a short deadline, so that the
// client's progress can be measured between calls. write returns the timeout error if the client has received
// nothing for c.stall.
//
// Progress is measured by how much the kernel's send queue has shrunk, as well as by the bytes written. A large
// socket buffer accepts new data only in large steps, so the bytes written alone would make a slow client look
// stalled.
func (c *conn) write(send func(written int) (int, error)) (n int, err error) {
	stall := c.stall()
	held, idle := -1, time.Duration(0)
	c.pace.begin()
	for {
		step := min(stall-idle, paceStep)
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
		c.pace.sample(took)
		if idle += step; took > 0 {
			idle = 0
		}
		switch {
		case c.isCut():
			return n, ErrCutOff
		case idle >= stall, c.closing.Load():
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
