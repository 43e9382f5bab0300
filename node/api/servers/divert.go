package servers

import (
	"context"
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

// listenTCP turns off Multipath TCP, whose sockets do not pass refuseConnects on to their TCP listener.
// Its clients fall back to plain TCP.
func listenTCP(address string) (net.Listener, error) {
	var cfg net.ListenConfig
	cfg.SetMultipathTCP(false)
	return cfg.Listen(context.Background(), "tcp", address)
}
