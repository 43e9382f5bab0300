package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// dialUpgrade opens a connection to a node and upgrades it from HTTP to another protocol. The caller must close
// the connection.
func (c *Client) dialUpgrade(ctx context.Context, to target, path, protocol string) (*upgradedConn, error) {
	bounded, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	conn, err := c.cfg.Dial(bounded, "tcp", to.addr)
	if err != nil {
		return nil, c.transportError(ctx, err)
	}
	// Closing the connection interrupts the TLS handshake or the upgrade when the context ends.
	release := context.AfterFunc(bounded, func() { conn.Close() })
	upgraded, err := c.secureAndUpgrade(bounded, conn, to, path, protocol)
	if !release() && err == nil {
		err = bounded.Err()
	}
	if err != nil {
		conn.Close()
		return nil, c.classify(ctx, err)
	}
	c.links.Connected(to.node, conn)
	return upgraded, nil
}

// classify returns err unchanged if it wraps a *peerError, which is an error that the peer reported or a TLS
// handshake failure with a known cause. For any other error, it returns ctx.Err() if ctx has ended, and
// ErrUnreachable if not.
func (c *Client) classify(ctx context.Context, err error) error {
	if fromPeer := (*peerError)(nil); errors.As(err, &fromPeer) {
		return err
	}
	return c.transportError(ctx, err)
}

func (c *Client) secureAndUpgrade(ctx context.Context, conn net.Conn, to target, path, protocol string) (*upgradedConn, error) {
	if c.certs == nil {
		return c.upgrade(ctx, conn, to, path, protocol)
	}
	secured, err := c.certs.secure(ctx, conn, c.cfg.Cluster(), to.node)
	if err != nil {
		return nil, err
	}
	return c.upgrade(ctx, secured, to, path, protocol)
}

func (c *Client) upgrade(ctx context.Context, conn net.Conn, to target, path, protocol string) (*upgradedConn, error) {
	req, err := c.request(ctx, to, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", protocol)
	if err := req.Write(conn); err != nil {
		return nil, err
	}
	in := bufio.NewReader(conn)
	resp, err := http.ReadResponse(in, req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if err := checkResponse(to, resp); err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusSwitchingProtocols {
		return nil, fmt.Errorf("status %d", resp.StatusCode)
	}
	return &upgradedConn{Conn: conn, in: in}, nil
}

// checkUpgrade returns an error unless the request's Upgrade header names the given protocol.
func checkUpgrade(r *http.Request, protocol string) error {
	if r.Header.Get("Upgrade") != protocol {
		return fmt.Errorf("%w: want an upgrade to %s", ErrBadRequest, protocol)
	}
	return nil
}

// takeOver hijacks the connection of an upgrade request, and sends the 101 response.
func (s *Server) takeOver(w http.ResponseWriter, protocol string) (*upgradedConn, error) {
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	response := "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + protocol +
		"\r\n" + headerNode + ": " + s.cfg.Self.String() + "\r\n\r\n"
	err = conn.SetDeadline(time.Time{})
	if err == nil {
		_, err = io.WriteString(conn, response)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &upgradedConn{Conn: conn, in: rw.Reader}, nil
}

// upgradedConn is a connection after an HTTP upgrade. Its first bytes may already be in the buffered reader that
// parsed the HTTP message.
type upgradedConn struct {
	net.Conn
	in     *bufio.Reader
	closed func(*upgradedConn) // called by Close; may be nil
}

// Read returns any buffered bytes first, and then reads from the connection directly.
func (c *upgradedConn) Read(b []byte) (int, error) {
	if c.in.Buffered() > 0 {
		return c.in.Read(b)
	}
	return c.Conn.Read(b)
}

// Close implements net.Conn.
func (c *upgradedConn) Close() error {
	if c.closed != nil {
		c.closed(c)
	}
	return c.Conn.Close()
}
