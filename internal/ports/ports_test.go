package ports

import (
	"net"
	"testing"
)

func newPool(t *testing.T, from int) *Pool {
	p := &Pool{From: from}
	t.Cleanup(func() { p.Close() })
	return p
}

func take(t *testing.T, p *Pool) int {
	t.Helper()
	port, err := p.Take()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// Nothing listens on the ports, as when all nodes are stopped.
func TestPoolsNeverShareAPort(t *testing.T) {
	pools, seen := []*Pool{newPool(t, first), newPool(t, first), newPool(t, 0)}, map[int]bool{}
	for range 2 * blockSize {
		for _, p := range pools {
			port := take(t, p)
			if seen[port] || port < first || port >= end {
				t.Fatalf("port %d was given out twice, or is out of range", port)
			}
			seen[port] = true
		}
	}
}

func TestPortsInUseAreSkipped(t *testing.T) {
	p := newPool(t, 0)
	port := take(t, p)
	if tcp, err := net.Listen("tcp", Addr(port+1)); err == nil { // otherwise it is in use already
		defer tcp.Close()
	}
	if udp, err := net.ListenPacket("udp", Addr(port+2)); err == nil {
		defer udp.Close()
	}
	if next := take(t, p); next == port+1 || next == port+2 {
		t.Errorf("port %d is in use", next)
	}
}

func TestReclaimedPortsAreReserved(t *testing.T) {
	p := newPool(t, 0)
	port := take(t, p)
	p.Close()
	if p.Reclaim(0, port, blockOf(port)); len(p.guards) > 0 {
		t.Errorf("the pool occupies %s", p.guards[0].LocalAddr())
	}
	p.Reclaim(port)
	if other := take(t, newPool(t, port)); blockOf(other) == blockOf(port) {
		t.Errorf("another pool got port %d from the block of %d", other, port)
	}
}
