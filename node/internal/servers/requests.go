package servers

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/front"
)

// requests counts the client requests in flight, so that Close can wait until
// none is left that could touch what is closed next, and healing knows of them.
type requests struct {
	ctx    context.Context // of every request; ends with close
	cancel context.CancelFunc

	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup
	all     map[context.Context]bool // of those that fly
	last    time.Time                // when the last one landed
}

// hold makes close wait for a request that does not count as load, until running.Done is called.
func (q *requests) hold() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.running.Add(1)
	}
	return !q.closed
}

func (q *requests) begin(ctx context.Context) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	q.running.Add(1)
	if q.all == nil {
		q.all = map[context.Context]bool{}
	}
	q.all[ctx] = true
	return true
}

func (q *requests) end(ctx context.Context) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running.Done()
	delete(q.all, ctx)
	q.last = time.Now()
}

func (q *requests) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.all)
}

// quiet reports whether no client waits for this node, or did a moment ago. For whom
// the node waits does not count: one slow client would hold healing up for all.
func (q *requests) quiet() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for ctx := range q.all {
		if !front.WaitsForClient(ctx, quietAfter) {
			return false
		}
	}
	return time.Since(q.last) > quietAfter
}

// close ends the requests in flight and waits for them.
func (q *requests) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.cancel()
	q.running.Wait()
}

// quietAfter is how long after the last request a node is quiet.
const quietAfter = time.Second

// Hold makes Close wait until Release is called, so that the drives and the registry stay open for work
// that is not a client request. It returns false if the node is already closing.
func (s *Servers) Hold() bool { return s.requests.hold() }

// Release ends a successful Hold.
func (s *Servers) Release() { s.requests.running.Done() }

// Lifetime returns a context that ends when Close is called.
func (s *Servers) Lifetime() context.Context { return s.requests.ctx }

// InFlight returns the number of client requests in progress.
func (s *Servers) InFlight() int { return s.requests.count() }

// HandleServes serves calls.Serves: it reports whether this node is working for clients.
func (s *Servers) HandleServes(context.Context, layout.NodeID, struct{}) (bool, error) {
	return !s.requests.quiet(), nil
}
