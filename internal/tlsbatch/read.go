package tlsbatch

import (
	"net"
	"sync"
	"sync/atomic"
)

const (
	readSize = 16 * recordSize
	// maxReadBuffers limits the memory that stalled transfers can hold.
	maxReadBuffers = 16
)

// ReadBuffers lends at most 4 MiB to connections. One that gets no buffer reads a record or two at a time.
// The zero value is ready to use.
type ReadBuffers struct {
	lent atomic.Int32
	pool sync.Pool
}

// get returns nil if all buffers are in use.
func (b *ReadBuffers) get() *[readSize]byte {
	if b.lent.Add(1) > maxReadBuffers {
		b.lent.Add(-1)
		return nil
	}
	if buffer, ok := b.pool.Get().(*[readSize]byte); ok {
		return buffer
	}
	return new([readSize]byte)
}

func (b *ReadBuffers) put(buffer *[readSize]byte) {
	b.pool.Put(buffer)
	b.lent.Add(-1)
}

// Join makes conn read many records with one system call, if it is a TLS session on a Conn. No read may be in progress.
func (b *ReadBuffers) Join(conn net.Conn) {
	if c := below(conn); c != nil {
		c.in.Store(&input{buffers: b})
	}
}

// input is the state of a connection whose reads are joined.
type input struct {
	buffers *ReadBuffers

	mu      sync.Mutex
	backlog bool            // the last read filled a large buffer, so more has probably arrived
	buffer  *[readSize]byte // between reads, nil unless unread has bytes
	unread  []byte
	err     error // came with the unread bytes
}

// Read never waits for more than the first byte.
func (c *Conn) Read(p []byte) (int, error) {
	in := c.in.Load()
	if in == nil {
		return c.Conn.Read(p)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.buffer == nil && in.backlog {
		in.fill(c.Conn)
	}
	if in.buffer == nil {
		n, err := c.Conn.Read(p)
		in.backlog = n == len(p) && n >= recordSize/4
		return n, err
	}
	n := copy(p, in.unread)
	if in.unread = in.unread[n:]; len(in.unread) > 0 {
		return n, nil
	}
	in.release()
	return n, in.err
}

// fill reads what has arrived into a buffer, if one is free.
func (in *input) fill(conn net.Conn) {
	if in.buffer = in.buffers.get(); in.buffer == nil {
		return
	}
	n, err := conn.Read(in.buffer[:])
	in.unread, in.err = in.buffer[:n], err
	in.backlog = n == readSize
}

func (in *input) release() {
	if in.buffer != nil {
		in.buffers.put(in.buffer)
		in.buffer, in.unread = nil, nil
	}
}

// Close closes the connection, and discards what has not been read.
func (c *Conn) Close() error {
	err := c.Conn.Close() // first, because a blocked read holds the lock
	if in := c.in.Load(); in != nil {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.release()
	}
	return err
}
