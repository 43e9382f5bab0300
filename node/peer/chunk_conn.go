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
	"github.com/partstore/partstore/node/peer/links"
)

// chunkConn is the client's end of a chunk connection: a connection that is upgraded from HTTP to transfer chunks
// (see "Messages" in DESIGN.md). It carries one exchange at a time. An exchange is the read or the write of one
// chunk. It starts with remoteStore.begin and ends with chunkConn.keep or chunkConn.drop.
//
// During an exchange, a links.Stream watches the connection. The client calls Stream.Wait before each read or
// write, and Stream.Done after it. The stream interrupts an operation that makes no progress for too long.
// Stream.Admit limits the bytes in flight to the peer.
type chunkConn struct {
	client *Client
	to     target
	conn   net.Conn
	in     *bufio.Reader
	raw    syscall.RawConn // nil if conn does not expose its socket
	reused bool
	idle   time.Time // when the connection was returned to the pool

	release func() bool   // stops the callback that would close the connection when the exchange's context ends
	stream  *links.Stream // tracks the exchange's progress and enforces the timeout
	vector  net.Buffers
}

// errDead is joined to the error of a connection that broke before the first byte of a response. The peer may have
// closed the connection while it was idle.
var errDead = errors.New("connection is dead")

// begin starts an exchange. It uses an idle connection from the pool, unless fresh is true or the pool has none.
// In those cases it opens a new connection. If ctx ends during the exchange, the connection is closed.
func (s *remoteDrive) begin(ctx context.Context, to target, d links.Direction, fresh bool) (*chunkConn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c := s.client
	stream := c.links.Begin(ctx, s.node, s.drive, d)
	var conn *chunkConn
	if !fresh {
		conn = c.pool.take(to)
	}
	for conn == nil {
		began := time.Now()
		up, err := c.dialUpgrade(ctx, to, streamPath, streamUpgrade)
		switch {
		case err == nil:
			c.readBuffers.Join(up.Conn)
			conn = &chunkConn{client: c, to: to, conn: up.Conn, in: up.in, raw: links.Socket(up.Conn)}
		case time.Since(began) >= c.cfg.Timeout && time.Since(stream.Progress().Alive) < c.cfg.Timeout/2:
			// The dial timed out, but the peer has shown signs of life recently. The link is probably congested
			// and dropped the handshake, so dial again.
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

// keep ends a completed exchange, and returns the connection to the pool if it is still usable.
func (c *chunkConn) keep() {
	c.stream.End(true)
	if !c.release() || c.in.Buffered() > 0 || c.conn.SetDeadline(time.Time{}) != nil {
		_ = c.conn.Close()
		return
	}
	c.client.pool.put(c)
}

// drop ends an incomplete or failed exchange, and closes the connection.
func (c *chunkConn) drop() {
	c.stream.End(false)
	c.release()
	_ = tlsbatch.Abort(c.conn) // unlike Close on a TLS connection, Abort does not wait for a blocked write
}

// send writes all of bufs, with one system call if the connection supports that.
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

// gather writes the buffers in c.vector. If the connection exposes its socket, gather passes them all to one
// vectored write. If not, it copies them into a scratch buffer of about the size of a block, and writes the
// scratch buffer whenever the next buffer does not fit in it.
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

// writeJoined writes b in pieces of the size of a TLS record, and reports each piece to c.stream as progress.
// Without access to the socket, c.stream cannot ask the kernel how much was sent, so a completed write is the only
// sign of progress. With TLS, the small pieces cost no extra system calls, because each TLS record is written
// separately anyway.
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

// request sends a request to read a chunk. Sending it does not count as progress, because the peer's kernel would
// accept these few bytes even if the peer's process were frozen.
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

// readResponse reads one response of the server to a chunk write. It returns headAgreed if the drive is ready for
// the blocks, or headDone if the drive has committed the chunk. If the server sent an error instead, readResponse
// returns that error.
func (c *chunkConn) readResponse() (uint32, error) {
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

// hasInput reports whether data or EOF is ready to be read. It never blocks. It may return false although input
// has arrived, in which case a later read finds the input.
func (c *chunkConn) hasInput() (yes bool) {
	if c.in.Buffered() > 0 {
		return true
	}
	if c.raw == nil {
		return false // the socket cannot be polled
	}
	err := c.raw.Read(func(fd uintptr) bool {
		yes = readable(fd)
		return true
	})
	return yes || err != nil
}

// exchange sends a whole chunk in one message and waits until the server has committed it. If a pooled connection
// turns out to be dead, exchange sends the message again on a new connection. The server may have committed the
// chunk before the first connection broke. In that case, exchange returns chunkstore.ErrExists.
func (s *remoteDrive) exchange(ctx context.Context, to target, message []byte) error {
	for fresh := false; ; fresh = true {
		conn, err := s.begin(ctx, to, links.Send, fresh)
		if err != nil {
			return err
		}
		err = conn.send(ctx, message)
		if err == nil {
			_, err = conn.readResponse()
		}
		if err == nil {
			conn.keep()
			return nil
		}
		conn.drop()
		if !conn.reused || !errors.Is(err, errDead) || ctx.Err() != nil {
			return s.client.classify(ctx, err)
		}
	}
}
