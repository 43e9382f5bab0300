// Package testlink simulates slow network links for tests, in real time or under testing/synctest.
package testlink

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const packetSize = 4 << 10

// Link joins one host to the network. Its connections share its rate, which is unlimited at first.
type Link struct {
	Rate     atomic.Int64 // bytes per second in each direction; 0 is unlimited
	Silent   atomic.Bool  // it loses everything
	Frozen   atomic.Bool  // it holds everything back, like a process that is stopped
	Sent     atomic.Int64 // bytes
	PauseOne atomic.Int64 // a time.Duration for which the next full packet to the host delays its connection, like a retransmission

	mu   sync.Mutex
	free [2]time.Time // outwards and inwards
}

// Wrap returns a connection whose bytes cross the links of both hosts on their way to and from conn.
func Wrap(conn net.Conn, local, remote *Link) net.Conn {
	near, far := net.Pipe()
	go carry(far, conn, local, remote)
	go carry(conn, far, remote, local)
	return near
}

func carry(src, dst net.Conn, from, to *Link) {
	defer src.Close()
	defer dst.Close()
	packet := make([]byte, packetSize)
	for {
		n, err := src.Read(packet)
		if err != nil {
			return
		}
		if from.Silent.Load() || to.Silent.Load() {
			continue
		}
		for from.Frozen.Load() || to.Frozen.Load() {
			time.Sleep(10 * time.Millisecond)
		}
		if n == packetSize {
			time.Sleep(time.Duration(to.PauseOne.Swap(0)))
		}
		time.Sleep(max(from.reserve(0, n), to.reserve(1, n)))
		from.Sent.Add(int64(n))
		if _, err := dst.Write(packet[:n]); err != nil {
			return
		}
	}
}

// reserve returns how long n more bytes take to cross the link.
func (l *Link) reserve(direction, n int) time.Duration {
	rate := l.Rate.Load()
	if rate == 0 {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	wait := max(time.Until(l.free[direction]), 0) + time.Duration(n)*time.Second/time.Duration(rate)
	l.free[direction] = time.Now().Add(wait)
	return wait
}
