package peer

import (
	"context"
	"net"
	"sync"

	"github.com/partstore/partstore/internal/tlsbatch"
)

// chunkConns tracks the connections that a Server has upgraded from HTTP for chunk transfers or for service calls.
// They were hijacked from the http.Server, which therefore does not close them at shutdown.
type chunkConns struct {
	mu      sync.Mutex
	open    map[net.Conn]*connState
	closing bool
	empty   chan struct{} // closed once closing is set and no connection is open
}

type connState struct {
	cancel context.CancelFunc
	busy   bool
}

func newChunkConns() *chunkConns {
	return &chunkConns{open: map[net.Conn]*connState{}, empty: make(chan struct{})}
}

// add registers a connection, and returns a context that is canceled when chunkConns.remove or chunkConns.end
// closes the connection. It returns false if the server is shutting down.
func (c *chunkConns) add(ctx context.Context, conn net.Conn) (context.Context, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return ctx, false
	}
	ctx, cancel := context.WithCancel(ctx)
	c.open[conn] = &connState{cancel: cancel}
	return ctx, true
}

// setBusy records whether a request is in progress on conn. It returns false if the server is shutting down, in
// which case the caller must stop using conn.
func (c *chunkConns) setBusy(conn net.Conn, busy bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[conn].busy = busy
	return !c.closing
}

// remove closes a connection and unregisters it.
func (c *chunkConns) remove(conn net.Conn) {
	_ = conn.Close() // the error does not matter, because nothing more will be sent
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[conn].cancel()
	delete(c.open, conn)
	c.signalIfEmpty()
}

// shutdown refuses new connections, closes the idle ones, and waits until the busy ones have finished or ctx ends.
func (c *chunkConns) shutdown(ctx context.Context) error {
	c.end(false)
	select {
	case <-c.empty:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// end refuses new connections and aborts the idle ones. If `all` is true, it aborts the busy ones too.
func (c *chunkConns) end(all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closing = true
	for conn, state := range c.open {
		if all || !state.busy {
			state.cancel()
			_ = tlsbatch.Abort(conn)
		}
	}
	c.signalIfEmpty()
}

// signalIfEmpty closes c.empty if the server is shutting down and no connection is open. c.mu must be held.
func (c *chunkConns) signalIfEmpty() {
	if !c.closing || len(c.open) > 0 {
		return
	}
	select {
	case <-c.empty:
	default:
		close(c.empty)
	}
}
