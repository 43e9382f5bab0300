package links

import (
	"net"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// socketState is what the kernel knows about a connection. The counters are those of one direction.
type socketState struct {
	bytes              int64  // acknowledged or received in order
	packets            uint32 // acknowledged or received in any order
	packetSize         int64
	unsent, unacked    int64 // bytes
	receiverFull       bool  // the peer is not reading
	windowSmall        bool  // the peer has buffer space for only a few packets
	recovering         bool  // packets that this node sent are lost
	resent, outOfOrder uint32
	rtt, minRTT        time.Duration
}

// Socket returns the socket below a connection, or nil if the connection hides it.
func Socket(conn net.Conn) syscall.RawConn {
	if layer, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return Socket(layer.NetConn())
	}
	if s, ok := conn.(syscall.Conn); ok {
		if raw, err := s.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}

// Connected learns from a new connection how far away a node is.
func (m *Monitor) Connected(node layout.NodeID, conn net.Conn) {
	state, _ := readSocket(Socket(conn), Send)
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(node)
	p.loopback = IsLoopback(conn)
	p.noteHandshake(state.minRTT, time.Now())
}

// IsLoopback reports whether both ends of a connection are on one host. A connection from a loopback
// address to another address of the host is not: that is how a service mesh passes on a remote one.
func IsLoopback(conn net.Conn) bool {
	local, _ := conn.LocalAddr().(*net.TCPAddr)
	remote, _ := conn.RemoteAddr().(*net.TCPAddr)
	return local != nil && remote != nil && (remote.IP.IsLoopback() && local.IP.IsLoopback() || remote.IP.Equal(local.IP))
}
