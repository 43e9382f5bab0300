package servers

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	// noticeTime is how long the proxies in docs/guides/reverse-proxy.md need to see a failed health check, or to close
	// their idle connections.
	noticeTime = 3 * time.Second
	// arrivalTime lets the last connections deliver their requests.
	arrivalTime = time.Second
)

// DivertClients makes proxies use other nodes, so that Drain closes no connection on which a request is arriving. The node
// must already report that it is not ready. It keeps serving requests.
func (s *Servers) DivertClients(ctx context.Context) {
	s.diverting.Store(true)
	if tick.Sleep(ctx, noticeTime) != nil {
		return
	}
	for _, ln := range []net.Listener{s.listeners.client, s.listeners.s3, s.listeners.website, s.listeners.console} {
		if ln == nil {
			continue
		}
		if err := refuseConnects(ln); err != nil {
			s.cfg.Logger.Warn("cannot refuse new connections early; the restart may fail some requests", "address", ln.Addr(), "err", err)
		}
	}
	_ = tick.Sleep(ctx, arrivalTime)
}

// DelayClients makes the client ports refuse connections, or else keep them waiting, until admit is called. A proxy then
// tries another node, whereas it would pass on the 503 of a starting one. Call it before Start.
func (s *Servers) DelayClients() (admit func() error) {
	var paused []net.Listener
	for ln, address := range map[net.Listener]string{
		s.listeners.client: s.cfg.ClientListen, s.listeners.s3: s.cfg.S3Listen, s.listeners.website: s.cfg.WebsiteListen,
	} {
		if ln != nil && !isAnyPort(address) && pauseListener(ln) == nil {
			paused = append(paused, ln)
		}
	}
	s.delay.Add(1)
	return func() (err error) {
		defer s.delay.Done()
		for _, ln := range paused {
			err = errors.Join(err, resumeListener(ln))
		}
		return err
	}
}

func isAnyPort(address string) bool {
	_, port, err := net.SplitHostPort(address)
	return err == nil && (port == "" || port == "0")
}

// listenTCP turns off Multipath TCP, whose sockets do not pass refuseConnects on to their TCP listener.
// Its clients fall back to plain TCP.
func listenTCP(address string) (net.Listener, error) {
	var cfg net.ListenConfig
	cfg.SetMultipathTCP(false)
	return cfg.Listen(context.Background(), "tcp", address)
}
