package servers

import (
	"log/slog"
	"net"
	"sync"
)

// pausable is a listener that can refuse connections for a while, and keeps its port meanwhile. Where the system cannot
// refuse them, they wait.
type pausable struct {
	*net.TCPListener
	log *slog.Logger

	mu      sync.Mutex
	paused  bool
	resumed chan struct{} // closed unless paused; each pause replaces it

	closing sync.Once
	closed  chan struct{}
}

func (p *pausable) pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paused {
		return
	}
	p.paused, p.resumed = true, make(chan struct{})
	if err := pauseListener(p.TCPListener); err != nil {
		p.log.Warn("cannot refuse connections during the start; they wait instead", "address", p.Addr(), "err", err)
	}
}

func (p *pausable) resume() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.paused {
		return nil
	}
	if err := resumeListener(p.TCPListener); err != nil {
		return err
	}
	p.paused = false
	close(p.resumed)
	return nil
}

func (p *pausable) whenResumed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.resumed
}

// Accept waits out every pause.
func (p *pausable) Accept() (net.Conn, error) {
	for {
		resumed := p.whenResumed()
		select {
		case <-resumed:
		case <-p.closed:
			return nil, net.ErrClosed
		}
		conn, err := p.TCPListener.Accept()
		if err == nil || p.whenResumed() == resumed { // otherwise a pause has interrupted it
			return conn, err
		}
	}
}

func (p *pausable) Close() error {
	p.closing.Do(func() { close(p.closed) })
	return p.TCPListener.Close()
}
