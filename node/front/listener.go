package front

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/partstore/partstore/node/shares"
)

// NewListener returns ln as the HTTP server of a dialect is to have it. Its
// connections say no to a message whose end two readers might see in different
// places (see framing), and break when for about as long as stall the client
// sends nothing of a body it owes, or takes nothing of an answer. A client that
// is merely slow is cut off only while others wait for what it holds. No address
// gets all the places there are for connections: further ones are closed at once.
//
// With a certificate it offers TLS, as OfferTLS does.
func NewListener(ln net.Listener, stall time.Duration, places *shares.Pool, cert *Certificate) net.Listener {
	return listener{ln, stall, places, cert}
}

// NewPlaces returns the places that clients of all dialects have together.
func NewPlaces() *shares.Pool { return shares.New(maxConns()) }

// mostConns is as many connections as the memory of a small machine allows.
const mostConns = 32 << 10

type listener struct {
	net.Listener
	stall  time.Duration
	places *shares.Pool // connections
	cert   *Certificate // nil: plain HTTP
}

func (l listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := shares.Client{Address: hostAddr(rawConn(c).RemoteAddr().String())}
		place := l.places.Lease(shares.With(context.Background(), from, nil))
		if place.Try(1) {
			return l.frame(&conn{Conn: c, stall: l.stall, place: place}), nil
		}
		_ = c.Close() // nothing was said
	}
}

// frame puts the layers of a connection together. TLS lies between the other two: framing
// needs the plain text, and a TLS session would not survive the write deadlines by which conn
// watches a client.
func (l listener) frame(c *conn) net.Conn {
	if l.cert == nil {
		return &framedConn{Conn: c, paced: c}
	}
	secured := newTLSConn(c, l.cert)
	return framedTLSConn{&framedConn{Conn: secured, paced: c}, secured}
}

// framedConn is a client's connection as the HTTP server sees it.
type framedConn struct {
	net.Conn
	paced   *conn   // at the bottom of Conn
	framing framing // of what was read; for the one reader at a time

	gathered   []byte // the start of a response, not yet written; nil unless Answer.Gather was called
	gatherUpTo int
}

// Read hands on what is well framed, then the error for what is not: the server
// never has the end of a head that is refused.
func (c *framedConn) Read(p []byte) (int, error) {
	if errors.Is(c.framing.err, errManyHeaders) { // a line without end makes the server respond with 431
		return copy(p, bytes.Repeat([]byte{'x'}, len(p))), nil
	}
	if c.framing.err != nil {
		return 0, c.framing.err
	}
	c.paced.owes = c.framing.inBody()
	n, err := c.Conn.Read(p)
	n = c.framing.scan(p[:n])
	switch {
	case err != nil:
	case errors.Is(c.framing.err, errManyHeaders):
	case n == 0:
		err = c.framing.err
	case c.paced.owes && !c.framing.inBody():
		// The server may wait for the next request, or for the client to go away
		// while it answers: that is no stall.
		err = c.paced.limitRead(time.Time{})
	}
	return n, err
}

func (c *framedConn) Close() error {
	c.paced.closing.Store(true)
	return c.Conn.Close()
}

// CloseWrite lets the server end an answer before it closes.
func (c *framedConn) CloseWrite() error { return closeWrite(c.Conn) }

func (c *framedConn) framed() *framedConn { return c }

type framedTLSConn struct {
	*framedConn
	secured *tlsConn
}

func (c framedTLSConn) ConnectionState() tls.ConnectionState { return c.secured.ConnectionState() }
