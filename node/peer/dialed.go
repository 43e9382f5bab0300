package peer

import (
	"context"
	"net"
	"runtime"
	"sync"
	"weak"
)

// dialedConns lists the TCP connections of a Client. It holds weak pointers instead of wrapping the connections,
// because other code needs their concrete type.
type dialedConns struct {
	conns sync.Map // the keys are weak.Pointer[net.TCPConn]
}

func (d *dialedConns) track(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if tcp, ok := conn.(*net.TCPConn); ok && err == nil {
			key := weak.Make(tcp)
			d.conns.Store(key, nil)
			runtime.AddCleanup(tcp, d.conns.Delete, any(key))
		}
		return conn, err
	}
}

// Disconnect closes the client's connections from or to an address that a node has given up. Nothing resets such a
// connection, so a request on it would wait for its timeout.
func (c *Client) Disconnect(ip net.IP) {
	matches := func(addr net.Addr) bool {
		tcp, ok := addr.(*net.TCPAddr)
		return ok && tcp.IP.Equal(ip)
	}
	for key := range c.dialed.conns.Range {
		conn := key.(weak.Pointer[net.TCPConn]).Value()
		if conn != nil && (matches(conn.LocalAddr()) || matches(conn.RemoteAddr())) {
			_ = conn.Close() // it may be closed already
		}
	}
}
