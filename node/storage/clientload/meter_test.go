package clientload

import (
	"io"
	"math"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testpipe"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
)

func checkLoad(t *testing.T, m *Meter, when string, want float64) {
	t.Helper()
	if got := m.load(); math.Abs(got-want) > 0.001+want/10 {
		t.Errorf("%s: load %.4f, want %.4f", when, got, want)
	}
}

func TestLoadIsTheShareOfTimeSpentOnRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		checkLoad(t, &m, "before the first request", 0)
		for _, busy := range []time.Duration{2 * time.Millisecond, 100 * time.Millisecond} {
			const every = 200 * time.Millisecond
			for range 100 {
				done := m.Track(t.Context())
				time.Sleep(busy)
				done()
				time.Sleep(every - busy)
			}
			checkLoad(t, &m, "five requests a second of "+busy.String(), float64(busy)/float64(every))
		}
		done := m.Track(t.Context())
		time.Sleep(time.Minute)
		checkLoad(t, &m, "during a long request", 1)
		done()
		time.Sleep(time.Minute)
		checkLoad(t, &m, "a minute later", 0)
	})
}

func TestWaitingForASlowClientIsNotLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		client, conn := net.Pipe()
		server := &http.Server{ConnContext: front.ConnContext, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			defer m.Track(r.Context())()
			_, _ = io.Copy(io.Discard, r.Body)
			time.Sleep(time.Minute)
		})}
		served := make(chan error)
		conns := make(testpipe.Listener, 1)
		conns <- conn
		go func() { served <- server.Serve(front.NewListener(conns, time.Hour, front.NewPlaces(), nil)) }()
		_, _ = io.WriteString(client, "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 100\r\n\r\n")
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			_, _ = io.WriteString(client, "x")
		}
		checkLoad(t, &m, "while the body trickles in", 0)
		time.Sleep(30 * time.Second)
		checkLoad(t, &m, "while the client waits", 1)
		time.Sleep(time.Minute)
		_, _ = client.Close(), server.Close()
		<-served
	})
}

func TestEstimatesIncludeTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewMonitor(Config{Own: new(Meter), View: func() *layout.View { return &layout.View{} }, LinkSpeed: func() float64 { return 0 }})
		estimate := func(highPriority bool) int64 {
			return n.Seconds(t.Context(), metadata.RepairPolicy{Hurries: highPriority}, 300*126e6, 3, 3)
		}
		n.cfg.HealBandwidth = tunable.Fixed[int64](63e6)
		if limited := estimate(false); limited != 200 {
			t.Errorf("%d s at half the speed of a drive, want 200", limited)
		}
		n.cfg.HealBandwidth = tunable.Fixed[int64](0)
		idle := estimate(false)
		defer n.cfg.Own.Track(t.Context())()
		time.Sleep(time.Hour)
		if busy, prioritized := estimate(false), estimate(true); idle != 100 || busy != 1500 || prioritized != idle {
			t.Errorf("%d s when idle, %d s at full load, %d s at high priority", idle, busy, prioritized)
		}
	})
}
