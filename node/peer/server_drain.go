package peer

import (
	"context"
	"fmt"
	"sync"
)

// errStopping refuses a new chunk. It wraps ErrUnreachable, because it applies to all drives of the node. Earlier
// releases treat its code, which they do not know, as ErrUnreachable too.
var errStopping = fmt.Errorf("%w: it is shutting down", ErrUnreachable)

// openWrites counts the chunks that other nodes are writing to this node. The zero value is ready.
type openWrites struct {
	mu    sync.Mutex
	count int
	ended chan struct{} // nil while new writes are accepted; closed when the last write has ended
}

// begin admits a write. Unless it fails, the caller must call end.
func (w *openWrites) begin() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended != nil {
		return errStopping
	}
	w.count++
	return nil
}

func (w *openWrites) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count--
	if w.count == 0 && w.ended != nil {
		close(w.ended)
	}
}

// refuse stops admitting writes. It returns the number of open writes, and a channel that is closed when they have
// ended.
func (w *openWrites) refuse() (open int, ended <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended == nil {
		w.ended = make(chan struct{})
		if w.count == 0 {
			close(w.ended)
		}
	}
	return w.count, w.ended
}

// RefuseWrites makes the server refuse new chunks, and returns the number of chunks that are still being written.
// Those writes continue, as do reads, calls and Raft.
func (s *Server) RefuseWrites() (open int) {
	open, _ = s.writes.refuse()
	return open
}

// FinishWrites is like RefuseWrites, but also waits until the open chunks are committed or aborted, or ctx ends.
func (s *Server) FinishWrites(ctx context.Context) error {
	open, ended := s.writes.refuse()
	if open == 0 {
		return nil
	}
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
