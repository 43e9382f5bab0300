package front

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/shares"
)

// NewListener wraps ln for the HTTP server of a client API. Its connections have these properties:
//
//   - A request whose length is ambiguous is refused; see framing.go.
//   - A connection fails if the client makes no progress, either in sending a request body or in receiving a
//     response. The argument `stall` is the approximate timeout for that.
//   - A client that is merely slow is disconnected only while other requests wait for memory that the client
//     holds.
//   - The pool `conns` limits the number of open connections, and never lets one client address have all of them.
//     A connection that the pool does not admit is closed immediately.
//
// If cert is not nil, the listener offers TLS, as OfferTLS does.
func NewListener(ln net.Listener, stall time.Duration, conns *shares.Pool, cert *Certificate) net.Listener {
	return NewAdjustableListener(ln, func() time.Duration { return stall }, conns, cert)
}

// NewAdjustableListener is NewListener with a timeout that can change, also for open connections.
func NewAdjustableListener(ln net.Listener, stall func() time.Duration, conns *shares.Pool, cert *Certificate) net.Listener {
	return listener{ln, stall, conns, cert}
}

// NewPlaces returns the pool that limits the number of client connections, for NewListener. The listeners of all
// APIs share it.
func NewPlaces() *shares.Pool { return shares.New(maxConns()) }

// connLimit caps the number of client connections, so that they fit in the memory of a small machine.
const connLimit = 32 << 10

type listener struct {
	net.Listener
	stall func() time.Duration
	conns *shares.Pool // limits the number of connections
	cert  *Certificate // nil for plain HTTP
}

func (l listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := shares.Client{Address: hostAddr(rawConn(c).RemoteAddr().String())}
		lease := l.conns.Lease(shares.With(context.Background(), from, nil))
		if lease.Try(1) {
			return l.frame(&conn{Conn: c, stall: l.stall, lease: lease}), nil
		}
		_ = c.Close() // nothing was written, so an error does not matter
	}
}

// frame stacks the layers of a connection. The bottom layer is c, which enforces the stall timeout. Above it is
// TLS, if that is enabled, and at the top is a framedConn.
//
// The framedConn must be above TLS because it parses plaintext. c must be below TLS because it uses short write
// timeouts to measure progress, and a write timeout permanently breaks a tls.Conn.
func (l listener) frame(c *conn) net.Conn {
	if l.cert == nil {
		return &framedConn{Conn: c, paced: c}
	}
	secured := newTLSConn(c, l.cert)
	return framedTLSConn{&framedConn{Conn: secured, paced: c}, secured}
}

// framedConn is the top layer of a client connection, which the HTTP server uses. It passes all incoming bytes
// through a scanner, the field `framing`, which refuses requests whose length is ambiguous.
type framedConn struct {
	net.Conn
	paced   *conn   // the bottom layer of the connection, below TLS if there is any; see listener.frame
	framing framing // only the reading goroutine uses this

	midRequest atomic.Bool // the client has more of a request to send
	refused    atomic.Bool // the last step was to write a response in the middle of a request; see linger

	gathered   []byte // the start of a response, held back so that it is sent in one write; see Answer.Gather
	gatherUpTo int
}

// Read returns only the bytes that c.framing accepts, so the HTTP server never sees a line that causes a request
// to be refused. After a refusal, Read returns the reason as its error, unless the reason is errManyHeaders.
func (c *framedConn) Read(p []byte) (int, error) {
	if errors.Is(c.framing.err, errManyHeaders) { // fake an endless header line, so that net/http responds with 431 (headers too large)
		return copy(p, bytes.Repeat([]byte{'x'}, len(p))), nil
	}
	if c.framing.err != nil {
		return 0, c.framing.err
	}
	c.paced.awaitsBody = c.framing.inBody()
	c.refused.Store(false)
	n, err := c.Conn.Read(p)
	n = c.framing.scan(p[:n])
	c.midRequest.Store(c.framing.inBody() || c.framing.lines > 0 || c.framing.err != nil)
	switch {
	case c.stalledInHeadLine(err):
		// net/http would parse the piece of the line and respond with 400, which no client retries.
		_ = c.paced.Close() // the request is lost in any case
	case err != nil:
	case errors.Is(c.framing.err, errManyHeaders):
	case n == 0:
		err = c.framing.err
	case c.paced.awaitsBody && !c.framing.inBody():
		// The body is complete, so remove the read deadline that detects a stalled client. The HTTP server's next
		// read waits for another request, or watches for a disconnect while the handler runs. In both cases it is
		// normal for the client to send nothing.
		err = c.paced.limitRead(time.Time{})
	}
	return n, err
}

// stalledInHeadLine reports whether err is a timeout in the middle of a line of a request's head.
func (c *framedConn) stalledInHeadLine(err error) bool {
	f := &c.framing
	return errors.Is(err, os.ErrDeadlineExceeded) && !f.inBody() && (len(f.line) > 0 || f.cr) && !c.paced.isInterrupted()
}

func (c *framedConn) Close() error {
	c.paced.closing.Store(true)
	if c.refused.Load() {
		c.linger()
	}
	return c.Conn.Close()
}

// closeTime limits how long a connection stays open for its client to read an early response.
const closeTime = time.Second

// linger discards what the client sends until it closes the connection. Closing it with unread data would reset it, and
// nginx would count that as a failure of the node. net/http waits too, but not after a request that it cannot parse.
func (c *framedConn) linger() {
	if c.CloseWrite() == nil && c.paced.Conn.SetReadDeadline(time.Now().Add(closeTime)) == nil {
		_, _ = io.Copy(io.Discard, c.paced.Conn) // the connection is closed in any case
	}
}

// CloseWrite lets the HTTP server shut down the sending side before it closes the connection.
func (c *framedConn) CloseWrite() error {
	c.refused.Store(false)
	return closeWrite(c.Conn)
}

func (c *framedConn) framed() *framedConn { return c }

type framedTLSConn struct {
	*framedConn
	secured *tlsConn
}

func (c framedTLSConn) ConnectionState() tls.ConnectionState { return c.secured.ConnectionState() }
