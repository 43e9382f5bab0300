package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// transport implements memberlist.Transport, the network layer of the gossip library, over UDP and TCP. It
// replaces memberlist's own transport for two reasons. First, tests can simulate network partitions through the
// field reachable. Second, memberlist's transport allocates 64 KiB for each packet, which would be the largest
// cost of an idle node.
type transport struct {
	tcp       *net.TCPListener
	udp       *net.UDPConn
	reachable func(addr string) bool
	observe   streamObserver
	log       *slog.Logger

	packets   chan *memberlist.Packet
	streams   chan net.Conn
	closed    chan struct{}
	receiving sync.WaitGroup
}

// streamObserver is told of each TCP connection that a transport has accepted or opened.
type streamObserver func(conn net.Conn, incoming bool)

const (
	maxPacket     = 1 << 16
	packetBacklog = 2 << 20                // the size of the kernel's UDP receive buffer, in bytes
	errorPause    = 250 * time.Millisecond // the pause after a receive error, such as running out of file descriptors
)

// newTransport listens for TCP streams and UDP packets on the same port. Port 0 picks a free port.
func newTransport(host string, port int, log *slog.Logger, reachable func(string) bool, observe streamObserver) (*transport, error) {
	if reachable == nil {
		reachable = func(string) bool { return true }
	}
	t := &transport{reachable: reachable, log: log, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), closed: make(chan struct{})}
	t.observe = observe
	var err error
	if t.tcp, err = net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(host), Port: port}); err != nil {
		return nil, err
	}
	if t.udp, err = net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(host), Port: t.port()}); err != nil {
		return nil, errors.Join(err, t.tcp.Close())
	}
	_ = t.udp.SetReadBuffer(packetBacklog) // on failure, the default size is good enough
	buffer := make([]byte, maxPacket)
	t.receiving.Go(func() { t.receiveLoop(func() error { return t.receivePacket(buffer) }) })
	t.receiving.Go(func() { t.receiveLoop(t.acceptStream) })
	return t, nil
}

func (t *transport) port() int { return t.tcp.Addr().(*net.TCPAddr).Port }

// receiveLoop calls `receive` repeatedly until Shutdown closes the sockets.
func (t *transport) receiveLoop(receive func() error) {
	for err := receive(); !errors.Is(err, net.ErrClosed); err = receive() {
		if err != nil {
			t.log.Warn("cannot receive gossip", "err", err)
			time.Sleep(errorPause)
		}
	}
}

func (t *transport) receivePacket(buffer []byte) error {
	n, from, err := t.udp.ReadFrom(buffer)
	if err != nil || n == 0 {
		return err
	}
	select {
	case t.packets <- &memberlist.Packet{Buf: bytes.Clone(buffer[:n]), From: from, Timestamp: time.Now()}:
	case <-t.closed:
	}
	return nil
}

func (t *transport) acceptStream() error {
	conn, err := t.tcp.Accept()
	if err != nil {
		return err
	}
	t.observe(conn, true)
	select {
	case t.streams <- conn:
		return nil
	case <-t.closed:
		return conn.Close()
	}
}

// rejectTraffic closes incoming connections and drops incoming packets until pause has elapsed. It is used before
// memberlist has started, when nothing else reads from t.streams and t.packets. It returns false if ctx ends
// first.
func (t *transport) rejectTraffic(ctx context.Context, pause time.Duration) bool {
	for over := time.After(pause); ; {
		select {
		case <-ctx.Done():
			return false
		case <-over:
			return true
		case conn := <-t.streams:
			_ = conn.Close() // the other node will retry
		case <-t.packets:
		}
	}
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *transport) StreamCh() <-chan net.Conn           { return t.streams }

// FinalAdvertiseAddr implements memberlist.Transport. It returns an IPv4 address in its 4-byte form, because
// memberlist compares addresses byte by byte.
func (t *transport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := netip.ParseAddr(ip)
	return addr.Unmap().AsSlice(), port, err
}

// WriteTo implements memberlist.Transport. Like a real network, it silently drops packets to addresses for which
// t.reachable is false.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err == nil && t.reachable(addr) {
		_, err = t.udp.WriteTo(b, to)
	}
	return time.Now(), err
}

// DialTimeout implements memberlist.Transport. It fails for addresses for which t.reachable is false.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if !t.reachable(addr) {
		return nil, fmt.Errorf("gossip to %s: network cut", addr)
	}
	conn, err := (&net.Dialer{Timeout: timeout}).Dial("tcp", addr)
	if err == nil {
		t.observe(conn, false)
	}
	return conn, err
}

// Shutdown implements memberlist.Transport. It may be called more than once.
func (t *transport) Shutdown() error {
	if err := t.tcp.Close(); errors.Is(err, net.ErrClosed) {
		return nil
	}
	close(t.closed)
	defer t.receiving.Wait()
	return t.udp.Close()
}
