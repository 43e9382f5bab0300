package links

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

func TestAStreamWaitsForABusyDriveWhileItsNodeResponds(t *testing.T) {
	for responds, want := range map[bool]time.Duration{true: time.Minute, false: 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			m := fakeMonitor()
			m.ping = func(context.Context, layout.NodeID) bool { return responds }
			s, socket := fakeStream(t, m)
			socket.acked.Store(minWindow)
			m.NoteBusy(s.peer.id, []layout.DriveID{s.drive}, time.Now().Add(time.Minute))
			s.Wait(false)
			_, err := s.conn.Read(make([]byte, 1))
			if waited := time.Since(s.began).Round(time.Second); waited != want {
				t.Errorf("%v after %s, want a timeout after %s", err, waited, want)
			}
		})
	}
}

func TestABusyDriveDoesNotExcuseABrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := fakeMonitor()
		s, socket := fakeStream(t, m)
		m.NoteBusy(s.peer.id, []layout.DriveID{s.drive}, time.Now().Add(time.Minute))
		s.Wait(true)
		time.Sleep(6 * time.Second)
		if !s.Progress().Blocked || m.Busy(s.peer.id, s.drive) || m.AnyBusy() {
			t.Error("the stream is excused although no data arrives")
		}
		socket.acked.Add(1500)
		time.Sleep(time.Second)
		if !m.Busy(s.peer.id, s.drive) || !m.AnyBusy() {
			t.Error("the report is ignored although data arrives again")
		}
	})
}
