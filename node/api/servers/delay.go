package servers

import (
	"errors"
	"fmt"
	"net"
	"sync"
)

// delay keeps clients away from the ports of a starting node.
type delay struct {
	mu    sync.Mutex
	ports []*pausable
	ended bool
}

// delayPort pauses a client port that was just bound, if Config.DelayClients is set. It leaves out a port that the
// kernel has chosen, because no proxy knows it, and a pause would release it.
func (s *Servers) delayPort(ln *net.Listener, address string) {
	tcp, bound := (*ln).(*net.TCPListener)
	if !s.cfg.DelayClients || !bound || isAnyPort(address) {
		return
	}
	p := &pausable{TCPListener: tcp, log: s.cfg.Logger, resumed: make(chan struct{}), closed: make(chan struct{})}
	close(p.resumed)
	p.pause()
	*ln = p
	s.delay.ports = append(s.delay.ports, p)
	s.delaying.Store(true)
}

func isAnyPort(address string) bool {
	_, port, err := net.SplitHostPort(address)
	return err == nil && (port == "" || port == "0")
}

// DelayClients makes the client ports refuse connections again after AdmitClients. A proxy then tries another node,
// whereas it would pass on a 503. It has no effect without Config.DelayClients, or after EndDelay.
func (s *Servers) DelayClients() {
	s.delay.mu.Lock()
	defer s.delay.mu.Unlock()
	if !s.delay.ended {
		for _, p := range s.delay.ports {
			p.pause()
		}
	}
}

// AdmitClients makes the client ports accept connections. Until EndDelay, each connection carries only one request, so
// that none outlasts a later DelayClients.
func (s *Servers) AdmitClients() error { return s.admit(false) }

// EndDelay admits clients permanently.
func (s *Servers) EndDelay() error { return s.admit(true) }

func (s *Servers) admit(permanently bool) (err error) {
	s.delay.mu.Lock()
	defer s.delay.mu.Unlock()
	if permanently {
		s.delay.ended = true
		s.delaying.Store(false)
	}
	for _, p := range s.delay.ports {
		if failed := p.resume(); failed != nil {
			err = errors.Join(err, fmt.Errorf("listen on %s: %w", p.Addr(), failed))
		}
	}
	return err
}
