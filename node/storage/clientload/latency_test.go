package clientload

import (
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/test/testpipe"
	"github.com/partstore/partstore/node/storage/repair"
)

func TestRequestsAreLateComparedWithTheTimeBeforeHealing(t *testing.T) {
	var m latencyMeter
	now := time.Unix(1e9, 0)
	// serve simulates 100 requests per second for the given length of time. Every tenth request takes five times
	// the given latency.
	serve := func(length, latency time.Duration, healing bool) repair.Clients {
		for i := range length / (10 * time.Millisecond) {
			if now = now.Add(10 * time.Millisecond); healing {
				m.disturbedUntil = now.Add(time.Millisecond)
			}
			if i%10 == 0 {
				m.observe(now, 5*latency, 0)
			} else {
				m.observe(now, latency, 0)
			}
		}
		return m.lastSecond(now)
	}
	const ms = time.Millisecond
	for _, step := range []struct {
		name            string
		length, latency time.Duration
		healing         bool
		late            float64 // expected fraction of late requests
	}{
		{"clients arrive during healing", 2 * time.Second, 10 * ms, true, 1},
		{"healing has backed off", 30 * time.Second, 10 * ms, false, 0},
		{"a little slower", 2 * time.Second, 12 * ms, true, 0},
		{"twice as slow, for a long time", 3 * time.Minute, 20 * ms, true, 0.1},
		{"the workload has become slower", 3 * time.Second, 20 * ms, false, 0},
		{"the usual latency is too old", 10 * time.Minute, 5 * ms, true, 1},
	} {
		c := serve(step.length, step.latency, step.healing)
		if share := c.Late / c.Requests; c.Requests < 85 || c.Requests > 101 || share < step.late*0.8 || share > step.late*1.2 {
			t.Errorf("%s: %+v, want a share of %.1f late", step.name, c, step.late)
		}
	}
	if c := m.lastSecond(now.Add(2 * time.Second)); c != (repair.Clients{}) {
		t.Errorf("after the last request: %+v", c)
	}
}

func TestALongDownloadIsMeasuredWhileItRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		client, conn := net.Pipe()
		server := &http.Server{ConnContext: front.ConnContext, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer m.Track(r.Context())()
			mib := make([]byte, 1<<20)
			for i := range 60 {
				if time.Sleep(50 * time.Millisecond); i >= 40 {
					time.Sleep(50 * time.Millisecond)
				}
				_, _ = w.Write(mib)
			}
		})}
		served, conns := make(chan error), make(testpipe.Listener, 1)
		conns <- conn
		go func() { served <- server.Serve(front.NewListener(conns, time.Hour, front.NewPlaces(), nil)) }()
		_, _ = io.WriteString(client, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
		go func() { _, _ = io.Copy(io.Discard, client) }()
		time.Sleep(1990 * time.Millisecond)
		m.clients(0)
		time.Sleep(1100 * time.Millisecond)
		if c := m.clients(time.Minute); c.Requests < 10 || c.Late != c.Requests || c.UsualLoad < 0.4 || c.UsualLoad > 0.7 {
			t.Errorf("at half the speed: %+v", c)
		}
		time.Sleep(time.Minute)
		_, _ = client.Close(), server.Close()
		<-served
	})
}
