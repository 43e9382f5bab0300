// Package tlsbatch saves system calls below crypto/tls, which reads and writes about one record of 16 KiB
// at a time. Its buffers are held only while data is moving, so an idle connection costs nothing.
package tlsbatch

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

const (
	recordSize = 16 << 10
	writeSize  = 17 * recordSize // four blocks with their framing
)

var writeBuffers = sync.Pool{New: func() any { return new([writeSize]byte) }}

// Conn is the connection below a TLS session.
type Conn struct {
	net.Conn
	in atomic.Pointer[input] // nil unless reads are joined

	mu     sync.Mutex       // a TLS session also writes while it reads
	out    *[writeSize]byte // nil unless records are being joined
	filled int
	err    error // of a write, after which records are missing
}

// NetConn returns the connection below c.
func (c *Conn) NetConn() net.Conn { return c.Conn }

func (c *Conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.filled+len(p) > writeSize {
		c.flush()
	}
	switch {
	case c.err != nil:
		return 0, c.err
	case c.out == nil || len(p) > writeSize:
		return c.Conn.Write(p)
	}
	c.filled += copy(c.out[c.filled:], p)
	return len(p), nil
}

func (c *Conn) flush() {
	if c.filled > 0 && c.err == nil {
		_, c.err = c.Conn.Write(c.out[:c.filled])
	}
	c.filled = 0
}

// Write writes buffers to conn, with few system calls if that is a TLS session on a Conn. It is for
// one writer at a time. After an error, the count may include bytes that were not sent.
func Write(conn net.Conn, buffers ...[]byte) (n int64, err error) {
	c := below(conn)
	if len(buffers) == 1 && (c == nil || len(buffers[0]) <= recordSize) {
		n, err := conn.Write(buffers[0])
		return int64(n), err
	}
	list := net.Buffers(buffers)
	if c == nil {
		return list.WriteTo(conn)
	}
	c.mu.Lock()
	c.out = writeBuffers.Get().(*[writeSize]byte)
	c.mu.Unlock()
	n, err = list.WriteTo(conn)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.flush(); err == nil {
		err = c.err
	}
	writeBuffers.Put(c.out)
	c.out = nil
	return n, err
}

func below(conn net.Conn) (c *Conn) {
	if session, ok := conn.(*tls.Conn); ok {
		c, _ = session.NetConn().(*Conn)
	}
	return c
}

// Abort closes a connection at once. Closing a TLS session would wait for a write that is blocked.
func Abort(conn net.Conn) error {
	if c := below(conn); c != nil {
		return c.Close()
	}
	return conn.Close()
}

// Listener accepts a Conn for each connection.
type Listener struct{ net.Listener }

// Accept implements net.Listener.
func (l Listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: conn}, nil
}
