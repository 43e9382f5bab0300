package links

import (
	"net"
	"testing"
	"time"
)

// sendFor runs a window against a link of 100 MB/s with an unlimited queue, and returns the delay in that queue.
func sendFor(p *peer, now *time.Time, d, route time.Duration) (queued time.Duration) {
	for end := now.Add(d); now.Before(end) || !p.probe.until.IsZero(); *now = now.Add(interval) {
		w := &p.window
		rtt := max(route, time.Duration(w.size)*10)
		w.limited, w.delivered, w.rttSum, queued = true, 1, rtt, rtt-route
		p.adjustWindow(*now)
	}
	return queued
}

func TestWindowFollowsAChangeOfRoute(t *testing.T) {
	now, p := time.Now(), &peer{window: window{size: minWindow}}
	p.noteHandshake(5*time.Millisecond, now)
	for _, route := range []time.Duration{5 * time.Millisecond, 50 * time.Millisecond, 150 * time.Millisecond, 5 * time.Millisecond} {
		if sendFor(p, &now, 20*time.Second, route); p.rtt != route || p.window.size < int64(route/10) {
			t.Errorf("with a route of %s, the round trip is %s and the window %d KiB", route, p.rtt, p.window.size>>10)
		}
		if queued := sendFor(p, &now, time.Hour, route); p.rtt != route || queued > longQueue {
			t.Errorf("after an hour on a full route of %s, the round trip is %s and the queue %s", route, p.rtt, queued)
		}
	}
}

type addressed struct {
	net.Conn
	local, remote string
}

func (c addressed) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.ParseIP(c.local)} }
func (c addressed) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.remote)} }

func TestAConnectionFromAServiceMeshHasAWindow(t *testing.T) {
	for conn, want := range map[addressed]bool{
		{local: "127.0.0.1", remote: "127.0.0.2"}: false, {local: "192.0.2.1", remote: "192.0.2.1"}: false,
		{local: "192.0.2.1", remote: "127.0.0.6"}: true, {local: "192.0.2.1", remote: "192.0.2.2"}: true,
	} {
		var s Stream
		if s.Use(conn, new(fakeSocket)); s.windowed != want {
			t.Errorf("from %s to %s: windowed = %t", conn.remote, conn.local, s.windowed)
		}
	}
}
