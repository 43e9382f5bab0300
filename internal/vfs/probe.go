package vfs

import (
	"errors"
	"sync"
	"time"
)

// This file queries a drive that may hang, without blocking the caller for long.

// ErrPending reports a call that is still running.
var ErrPending = errors.New("the drive is not responding")

// probeTimeout is how long after the start of a call anyone waits for it.
const probeTimeout = 250 * time.Millisecond

// Probe runs one call at a time, so a hung drive blocks only one thread. The zero value is ready.
type Probe[T any] struct {
	mu      sync.Mutex
	running *ProbeCall[T]
	last    T
}

// ProbeCall is one run of a function.
type ProbeCall[T any] struct {
	began        time.Time
	done         chan struct{}
	stale, value T
	err          error
}

// Start runs f in the background, or returns the call that is already running.
func (p *Probe[T]) Start(f func() (T, error)) *ProbeCall[T] {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		c := &ProbeCall[T]{began: time.Now(), done: make(chan struct{}), stale: p.last}
		p.running = c
		go func() {
			c.value, c.err = f()
			p.mu.Lock()
			defer p.mu.Unlock()
			p.running, p.last = nil, c.value
			close(c.done)
		}()
	}
	return p.running
}

// Wait returns when the running call, if any, has ended.
func (p *Probe[T]) Wait() {
	p.mu.Lock()
	c := p.running
	p.mu.Unlock()
	if c != nil {
		<-c.done
	}
}

// Age is the time since the call started.
func (c *ProbeCall[T]) Age() time.Duration { return time.Since(c.began) }

// Result waits briefly. If the call is late, it returns the previous value and ErrPending.
func (c *ProbeCall[T]) Result() (T, error) {
	select {
	case <-c.done:
	case <-time.After(probeTimeout - c.Age()):
	}
	select {
	case <-c.done:
		return c.value, c.err
	default:
		return c.stale, ErrPending
	}
}
