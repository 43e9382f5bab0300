package servers

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
)

// requests tracks the client requests in flight. Servers.Close waits for them, so that no request uses the drives
// or the registry after those are closed. The requests in flight are also the "client load": healing slows down
// while there are any.
type requests struct {
	ctx    context.Context // the parent context of every request; canceled by close
	cancel context.CancelFunc

	mu        sync.Mutex
	closed    bool
	running   sync.WaitGroup
	inFlight  map[context.Context]bool // the contexts of the requests for which requests.begin has been called and requests.end has not
	lastEnded time.Time                // when the most recent request ended
}

// hold registers work that requests.close must wait for, but that does not count as client load. It returns false
// if requests.close has already been called. Otherwise the caller must call running.Done when the work ends.
func (q *requests) hold() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.running.Add(1)
	}
	return !q.closed
}

// begin registers a request that counts as client load. It returns false if requests.close has already been
// called. Otherwise the caller must call requests.end with the same context.
func (q *requests) begin(ctx context.Context) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	q.running.Add(1)
	if q.inFlight == nil {
		q.inFlight = map[context.Context]bool{}
	}
	q.inFlight[ctx] = true
	return true
}

func (q *requests) end(ctx context.Context) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running.Done()
	delete(q.inFlight, ctx)
	q.lastEnded = time.Now()
}

func (q *requests) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.inFlight)
}

// quiet reports whether the node is doing no work for clients, and no request has ended within the last
// quietAfter. It ignores a request that has been blocked for at least quietAfter because its client is not sending
// or receiving data. If such requests counted, a single slow client would throttle healing indefinitely.
func (q *requests) quiet() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for ctx := range q.inFlight {
		if !front.WaitsForClient(ctx, quietAfter) {
			return false
		}
	}
	return time.Since(q.lastEnded) > quietAfter
}

// close rejects new requests and cancels those in flight. It then waits until those requests have ended, and so
// has all work that was registered with requests.hold.
func (q *requests) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.cancel()
	q.running.Wait()
}

// quietAfter is how long a node must do no work for clients before it counts as quiet.
const quietAfter = time.Second

// Hold makes Close wait until Release is called, so that the drives and the registry stay open for work
// that is not a client request. It returns false if the node is already closing.
func (s *Servers) Hold() bool { return s.requests.hold() }

// Release ends the work that was registered by a call to Hold. Call it only if Hold returned true.
func (s *Servers) Release() { s.requests.running.Done() }

// Lifetime returns a context that is canceled when Close is called.
func (s *Servers) Lifetime() context.Context { return s.requests.ctx }

// InFlight returns the number of client requests in progress.
func (s *Servers) InFlight() int { return s.requests.count() }

// HandleServes serves calls.Serves, with which another node asks whether this node is busy with client requests.
// The result is the opposite of requests.quiet.
func (s *Servers) HandleServes(context.Context, layout.NodeID, struct{}) (bool, error) {
	return !s.requests.quiet(), nil
}
