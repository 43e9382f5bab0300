package gossip

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/partstore/partstore/internal/layout"
)

// lossyLoop is a transport that drops the first packets, as many as the field drop says, and delivers all later
// packets back to the sender.
type lossyLoop struct {
	memberlist.Transport
	packets    chan *memberlist.Packet
	drop, sent atomic.Int64
}

func (l *lossyLoop) PacketCh() <-chan *memberlist.Packet { return l.packets }
func (l *lossyLoop) StreamCh() <-chan net.Conn           { return nil }
func (l *lossyLoop) Shutdown() error                     { return nil }

func (l *lossyLoop) WriteTo(b []byte, _ string) (time.Time, error) {
	if l.sent.Add(1) > l.drop.Load() {
		l.packets <- &memberlist.Packet{Buf: b, From: &net.UDPAddr{}, Timestamp: time.Now()}
	}
	return time.Now(), nil
}

// The test uses packets that memberlist itself produces, so it also fails if a new version of memberlist changes
// their format.
func TestPingsAreRepeatedUntilAcknowledged(t *testing.T) {
	c, err := Open(Config{Self: Member{ID: layout.NewNodeID(), Name: "n"}, Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	synctest.Test(t, func(t *testing.T) {
		loop := &lossyLoop{Transport: c.network, packets: make(chan *memberlist.Packet, 64)}
		c.pings.Transport = loop
		addr := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: c.port}
		mc := c.memberlistConfig(addr.IP)
		list, err := memberlist.Create(mc)
		if err != nil {
			t.Fatal(err)
		}
		defer list.Shutdown()
		for _, want := range []struct {
			drop, sent int64 // sent includes the acknowledgement
			ok         bool
		}{{3, 5, true}, {0, 2, true}, {1000, 1 + maxRepeats, false}} {
			loop.drop.Store(want.drop)
			rtt, err := list.Ping(mc.Name, addr)
			if err == nil {
				mc.Ping.NotifyPingComplete(list.LocalNode(), rtt, nil) // memberlist calls this after a probe, but not after Ping
			}
			time.Sleep(time.Minute)
			if sent := loop.sent.Swap(0); sent != want.sent || (err == nil) != want.ok {
				t.Errorf("%d packets and error %v, want %+v", sent, err, want)
			}
		}
	})
}

func TestTheProbeIntervalFollowsTheTimeout(t *testing.T) {
	c, err := Open(Config{Self: Member{ID: layout.NewNodeID(), Name: "n"}, Listen: "127.0.0.1:0", ProbeTimeout: 400 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if mc := c.memberlistConfig(nil); mc.ProbeTimeout != 400*time.Millisecond || mc.ProbeInterval != time.Second {
		t.Errorf("timeout %s, interval %s", mc.ProbeTimeout, mc.ProbeInterval)
	}
}
