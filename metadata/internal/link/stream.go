package link

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// streams adapts a Layer, which provides the connections between nodes, to raft.StreamLayer. It tracks every open
// connection, so that Close can interrupt calls that would otherwise wait for their timeouts.
type streams struct {
	cfg Config

	mu     sync.Mutex
	open   map[*stream]struct{}
	closed bool
}

var _ raft.StreamLayer = (*streams)(nil)

func newStreams(cfg Config) *streams {
	return &streams{cfg: cfg, open: map[*stream]struct{}{}}
}

// stream is a connection that is tracked in owner.open until it is closed.
type stream struct {
	net.Conn
	owner    *streams
	accepted bool // the connection is incoming
}

func (c *stream) Close() error {
	c.owner.mu.Lock()
	delete(c.owner.open, c)
	c.owner.mu.Unlock()
	return c.Conn.Close()
}

// SetDeadline and SetReadDeadline extend the library's fixed timeout under load. A member responds only once it has stored
// the entries or its vote, which can take longer on a saturated drive.
func (c *stream) SetDeadline(t time.Time) error { return c.Conn.SetDeadline(c.extend(t)) }

func (c *stream) SetReadDeadline(t time.Time) error { return c.Conn.SetReadDeadline(c.extend(t)) }

func (c *stream) extend(deadline time.Time) time.Time {
	allow, left := c.owner.cfg.AllowForLoad, time.Until(deadline)
	if allow == nil || left <= 0 { // that includes the zero time, which means no deadline
		return deadline
	}
	const maxFactor = 4 // a broken connection must be replaced while requests are still waiting
	return time.Now().Add(min(allow(left), maxFactor*left))
}

func (s *streams) track(conn net.Conn, err error, accepted bool) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	c := &stream{Conn: conn, owner: s, accepted: accepted}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	s.open[c] = struct{}{}
	return c, nil
}

// Accept returns the next incoming connection. The connection begins with a hello message that names the addressed
// server. That message is checked on the first Read and not here, so a peer that sends nothing cannot block other
// connections.
func (s *streams) Accept() (net.Conn, error) {
	conn, err := s.cfg.Layer.Accept()
	if conn, err = s.track(conn, err, true); err != nil {
		return nil, err
	}
	return &accepted{Conn: conn, cfg: s.cfg}, nil
}

// Dial connects to a server and sends the hello message, which names both servers.
func (s *streams) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	other, err := codec.ParseServer(string(to))
	if err != nil {
		return nil, err
	}
	if err := s.cfg.Meet(other); err != nil {
		return nil, err
	}
	conn, err := s.cfg.Layer.Dial(other.Node, timeout)
	if conn, err = s.track(conn, err, false); err != nil {
		return nil, err
	}
	err = conn.SetWriteDeadline(time.Now().Add(timeout))
	if err == nil {
		_, err = conn.Write(encodeHello(hello{s.cfg.Self.Cluster, s.cfg.Self.Server, other}))
	}
	if err == nil {
		err = conn.SetWriteDeadline(time.Time{})
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// hangUp closes all incoming connections; the peers will reconnect. Its purpose is to abort an incoming message
// whose sender has stalled, such as a partly received snapshot. Raft would otherwise wait forever for the rest of
// the message.
func (s *streams) hangUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		if c.accepted {
			_ = c.Conn.Close()
			delete(s.open, c)
		}
	}
}

func (s *streams) Close() error {
	s.mu.Lock()
	s.closed = true
	for c := range s.open {
		_ = c.Conn.Close()
	}
	clear(s.open)
	s.mu.Unlock()
	return s.cfg.Layer.Close()
}

// Addr returns this server's Raft address.
func (s *streams) Addr() net.Addr { return serverAddr(s.cfg.Self.Server) }

type serverAddr codec.Server

func (serverAddr) Network() string  { return "server" }
func (a serverAddr) String() string { return codec.Server(a).String() }
