package front

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tlsbatch"
)

// handshakeTimeout bounds the time from a new connection to the end of its handshake.
const handshakeTimeout = 10 * time.Second

// handshakeRecord is the first byte that a TLS client sends. No HTTP request begins with it.
const handshakeRecord = 0x16

// TLSRequired is the message for a client that sent plain HTTP to a TLS port.
const TLSRequired = "This port requires TLS: use https:// instead of http://."

// OfferTLS returns a listener that uses TLS with every client that begins a handshake. It also lets plain HTTP
// through, so that such a client can get a readable error. The handler must therefore refuse requests for which
// Unencrypted returns true.
func OfferTLS(ln net.Listener, cert *Certificate) net.Listener { return tlsListener{ln, cert} }

// Unencrypted reports whether a request arrived as plain HTTP on a listener that offers TLS.
func Unencrypted(r *http.Request) bool { return r.TLS != nil && !r.TLS.HandshakeComplete }

type tlsListener struct {
	net.Listener
	cert *Certificate
}

func (l tlsListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return newTLSConn(c, l.cert), nil
}

// tlsConn is a connection that uses either TLS or plain HTTP, depending on the first byte that the client sends.
type tlsConn struct {
	*peekConn
	session *tls.Conn
	// stream returns session for TLS, or peekConn for plain HTTP. The first call waits for the client's first
	// byte, and for the handshake if there is one.
	stream func() io.ReadWriter
}

func newTLSConn(below net.Conn, cert *Certificate) *tlsConn {
	c := &tlsConn{peekConn: &peekConn{Conn: below}}
	c.session, c.stream = tls.Server(&tlsbatch.Conn{Conn: c.peekConn}, cert.config), sync.OnceValue(c.negotiate)
	return c
}

func (c *tlsConn) negotiate() io.ReadWriter {
	late := time.AfterFunc(handshakeTimeout, func() { _ = c.peekConn.Close() })
	defer late.Stop()
	if first, err := c.peek(); err != nil || first != handshakeRecord {
		return c.peekConn
	}
	_ = c.session.Handshake() // if the handshake fails, every later Read and Write returns its error
	return c.session
}

// ConnectionState gives the HTTP server the value of Request.TLS. For plain HTTP, its HandshakeComplete is false.
func (c *tlsConn) ConnectionState() tls.ConnectionState {
	c.stream()
	return c.session.ConnectionState()
}

func (c *tlsConn) Read(p []byte) (int, error) { return c.stream().Read(p) }
func (c *tlsConn) Write(p []byte) (int, error) {
	if c.stream() != c.session {
		return c.peekConn.Write(p)
	}
	n, err := tlsbatch.Write(c.session, p)
	return int(n), err
}

func (c *tlsConn) Close() error { return c.session.Close() }

// CloseWrite lets the HTTP server shut down the sending side before it closes the connection.
func (c *tlsConn) CloseWrite() error {
	if c.stream() == c.session {
		return c.session.CloseWrite()
	}
	return closeWrite(c.Conn)
}

// peekConn is a connection whose first byte can be inspected without consuming it.
type peekConn struct {
	net.Conn
	unread []byte
}

func (c *peekConn) peek() (byte, error) {
	first := make([]byte, 1)
	n, err := io.ReadFull(c.Conn, first)
	c.unread = first[:n]
	return first[0], err
}

func (c *peekConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
