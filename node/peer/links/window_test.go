package links

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// fakeSocket has been given minWindow bytes.
type fakeSocket struct {
	syscall.RawConn
	acked atomic.Int64
	full  atomic.Bool
}

func fakeMonitor() *Monitor {
	m := NewMonitor(5*time.Second, func(context.Context, layout.NodeID) bool { return false })
	m.readSocket = func(raw syscall.RawConn, _ Direction) (socketState, bool) {
		acked := raw.(*fakeSocket).acked.Load()
		return socketState{bytes: acked, packetSize: 1400, unacked: minWindow - acked, receiverFull: raw.(*fakeSocket).full.Load()}, true
	}
	return m
}

func fakeStream(t *testing.T, m *Monitor) (*Stream, *fakeSocket) {
	conn, _ := net.Pipe()
	s, socket := m.Begin(t.Context(), layout.NodeID{1}, layout.DriveID{1}, Send), new(fakeSocket)
	s.Use(conn, socket)
	t.Cleanup(func() { s.End(false) })
	return s, socket
}

func TestAcknowledgedBytesPostponeTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, socket := fakeStream(t, fakeMonitor())
		for i := range 6 {
			time.AfterFunc(time.Duration(i)*4*time.Second, func() { socket.acked.Add(1000) })
		}
		s.Wait(false)
		_, err := s.conn.Read(make([]byte, 1))
		if waited := time.Since(s.began).Round(time.Second); !errors.Is(err, os.ErrDeadlineExceeded) || waited != 25*time.Second {
			t.Errorf("after %s: %v; want a timeout 5s after the last acknowledgement", waited, err)
		}
	})
}

func TestWindowAdmitsAnotherStream(t *testing.T) {
	const event = 30 * time.Millisecond
	for _, tc := range []struct {
		name string
		do   func(*fakeSocket)
		want time.Duration
	}{
		{"acknowledged", func(socket *fakeSocket) { socket.acked.Add(1000) }, event},
		{"not read", func(socket *fakeSocket) { socket.full.Store(true) }, event},
		{"stuck", func(*fakeSocket) {}, stuckAfter},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := fakeMonitor()
			first, socket := fakeStream(t, m)
			second, _ := fakeStream(t, m)
			err := errors.Join(first.Admit(t.Context(), minWindow), first.Admit(t.Context(), minWindow), second.Admit(t.Context(), smallWrite))
			if first.Done(minWindow); err != nil || time.Since(first.began) > 0 {
				t.Fatalf("a single stream or a small write has waited: %v", err)
			}
			time.AfterFunc(event, func() { tc.do(socket) })
			err = second.Admit(t.Context(), minWindow)
			if waited := time.Since(first.began); err != nil || waited < tc.want || waited > tc.want+maxPoll {
				t.Errorf("%s: admitted after %s, want %s; %v", tc.name, waited, tc.want, err)
			}
		})
	}
}

func TestWindowFollowsTheQueue(t *testing.T) {
	const size, rtt = 4 << 20, 25 * time.Millisecond
	for _, tc := range []struct {
		name       string
		limited    bool
		queued     time.Duration
		lost, want int64
	}{
		{"free link", true, 0, 0, 5 << 20},
		{"random loss", true, 0, 1, 5 << 20},
		{"no demand", false, 0, 0, size},
		{"full link", true, 30 * time.Millisecond, 0, size},
		{"deep queue", true, time.Second, 0, 3 << 20},
		{"overflowing queue", true, 0, 10, 3 << 20},
	} {
		w := window{size: size, limited: tc.limited, delivered: 100, lost: tc.lost, rttSum: 100 * (rtt + tc.queued)}
		if w.adjust(rtt); w.size != tc.want {
			t.Errorf("%s: size %d, want %d", tc.name, w.size, tc.want)
		}
	}
}

func TestServedReadsAreNoWaitsOfUploads(t *testing.T) {
	for _, socket := range []socketState{{unsent: 1}, {unsent: 1, windowSmall: true}} {
		s := &Stream{direction: Send, peer: new(peer), socket: socket}
		write := s.sendState(time.Now())
		s.ServeRead()
		if read := s.sendState(time.Now()); write <= sendInFlight || read != sendInFlight {
			t.Errorf("%+v: state %d for a write, and %d for a read", socket, write, read)
		}
	}
}
