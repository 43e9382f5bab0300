package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/tlsbatch"
	"github.com/partstore/partstore/node/internal/links"
)

// chunkConn is a connection for chunks, as its asker sees it: one exchange at
// a time. An exchange begins with remoteStore.begin and ends with keep or drop.
type chunkConn struct {
	client *Client
	to     target
	conn   net.Conn
	in     *bufio.Reader
	raw    syscall.RawConn // nil if there is no socket to look at
	reused bool
	idle   time.Time // since when

	release func() bool   // of the exchange: its context no longer closes the connection
	stream  *links.Stream // of the exchange; it enforces the timeout
	vector  net.Buffers
}

// errDead is joined to the error of a connection that broke before the first
// byte of an answer: the peer may have closed it while it was idle.
var errDead = errors.New("connection is dead")

// begin starts an exchange on an idle connection, unless fresh demands another,
// or on a new one. When ctx ends the connection is closed.
func (s *remoteStore) begin(ctx context.Context, to target, d links.Direction, fresh bool) (*chunkConn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c := s.client
	stream := c.links.Begin(ctx, s.node, s.store, d)
	var conn *chunkConn
	if !fresh {
		conn = c.pool.take(to)
	}
	for conn == nil {
		began := time.Now()
		up, err := c.dialUpgrade(ctx, to, streamPath, streamUpgrade)
		switch {
		case err == nil:
			conn = &chunkConn{client: c, to: to, conn: up.Conn, in: up.in, raw: links.Socket(up.Conn)}
		case time.Since(began) >= c.cfg.Timeout && time.Since(stream.Progress().Alive) < c.cfg.Timeout/2:
			// A full link has lost the handshake, and the peer is still working.
		default:
			stream.End(false)
			return nil, err
		}
	}
	conn.stream = stream
	stream.Use(conn.conn, conn.raw)
	conn.release = context.AfterFunc(ctx, func() { _ = tlsbatch.Abort(conn.conn) })
	return conn, nil
}

// keep ends an exchange that is complete.
func (c *chunkConn) keep() {
	c.stream.End(true)
	if !c.release() || c.in.Buffered() > 0 || c.conn.SetDeadline(time.Time{}) != nil {
		_ = c.conn.Close()
		return
	}
	c.client.pool.put(c)
}

// drop ends an exchange that is not.
func (c *chunkConn) drop() {
	c.stream.End(false)
	c.release()
	_ = tlsbatch.Abort(c.conn) // what was sent is worthless, or answered
}

// send writes all of bufs, in one system call if the connection can.
func (c *chunkConn) send(ctx context.Context, bufs ...[]byte) error {
	var size int64
	for _, b := range bufs {
		size += int64(len(b))
	}
	if err := c.stream.Admit(ctx, size); err != nil {
		return err
	}
	c.vector = append(c.vector[:0], bufs...)
	err := c.gather()
	clear(c.vector)
	return markDead(err)
}

// gather writes c.vector. A connection that hides its socket gets the buffers joined, about a block at a time.
func (c *chunkConn) gather() error {
	if c.raw != nil {
		c.stream.Wait(true)
		n, err := tlsbatch.Write(c.conn, c.vector...)
		c.stream.Done(n)
		return err
	}
	joined := messages.Get().(*[messageSize]byte)
	defer messages.Put(joined)
	all := joined[:0]
	for _, b := range c.vector {
		if len(all)+len(b) > len(joined) {
			if err := c.writeJoined(all); err != nil {
				return err
			}
			all = joined[:0]
		}
		all = append(all, b...)
	}
	return c.writeJoined(all)
}

// writeJoined writes one TLS record at a time, which costs no more system calls. It shows progress
// even where the socket does not.
func (c *chunkConn) writeJoined(b []byte) error {
	for record := range slices.Chunk(b, 16<<10) {
		c.stream.Wait(true)
		n, err := c.conn.Write(record)
		if c.stream.Done(int64(n)); err != nil {
			return err
		}
	}
	return nil
}

// request sends a read request. It does not count as progress, because a frozen peer would take it too.
func (c *chunkConn) request(b []byte) error {
	c.stream.Wait(false)
	defer c.stream.Done(0)
	_, err := c.conn.Write(b)
	return markDead(err)
}

// markDead adds errDead to an error that is not a timeout.
func markDead(err error) error {
	if err != nil && !isTimeout(err) {
		return errors.Join(errDead, err)
	}
	return err
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

// answer reads the head of an answer to one who writes: headAgreed, headDone, or
// a failure, which it returns as the error it stands for.
func (c *chunkConn) answer() (uint32, error) {
	c.stream.Wait(false)
	defer c.stream.Done(0)
	r := records{r: c.in}
	if n, err := io.ReadFull(c.in, r.head[:]); err != nil {
		if n == 0 && !isTimeout(err) {
			err = errors.Join(errDead, err)
		}
		return 0, noEOF(err)
	}
	switch head := binary.LittleEndian.Uint32(r.head[:]); head {
	case headAgreed, headDone:
		return head, nil
	case headFailure:
		return 0, r.failure()
	default:
		return 0, fmt.Errorf("answer %#x: %w", head, ErrBadRequest)
	}
}

// answered reports whether there is something to read, the end of the
// connection included. It never waits, and may miss what shows later.
func (c *chunkConn) answered() (yes bool) {
	if c.in.Buffered() > 0 {
		return true
	}
	if c.raw == nil {
		return false // it shows later
	}
	err := c.raw.Read(func(fd uintptr) bool {
		yes = readable(fd)
		return true
	})
	return yes || err != nil
}

// exchange sends a chunk in one message and waits until it is committed. A
// connection that turns out to have died while idle is replaced: if the first
// message was carried out after all, the second says chunkstore.ErrExists.
func (s *remoteStore) exchange(ctx context.Context, to target, message []byte) error {
	for fresh := false; ; fresh = true {
		conn, err := s.begin(ctx, to, links.Send, fresh)
		if err != nil {
			return err
		}
		err = conn.send(ctx, message)
		if err == nil {
			_, err = conn.answer()
		}
		if err == nil {
			conn.keep()
			return nil
		}
		conn.drop()
		if !conn.reused || !errors.Is(err, errDead) || ctx.Err() != nil {
			return s.client.explain(ctx, err)
		}
	}
}
