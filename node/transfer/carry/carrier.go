package carry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/transfer/inflight"
	"github.com/partstore/partstore/node/transfer/remote"
)

// If a task has moved no byte for probeAfter, the other store must respond to a small request within probeTimeout.
const (
	probeAfter   = 2 * time.Second
	probeTimeout = 5 * time.Second
)

// Carrier does the tasks that other nodes hand to this one, while Run is running.
type Carrier struct {
	Handlers map[string]Handler // by kind
	Stores   Stores
	Memory   *shares.Pool

	carried atomic.Int64
	running sync.WaitGroup

	mu    sync.Mutex
	tasks map[string]*task // nil unless Run is running
}

// task is a Task on its carrier.
type task struct {
	credit  *inflight.Credit
	stop    context.CancelFunc
	expiry  *time.Timer
	done    chan struct{}
	outcome Report // valid once done is closed
}

// Carried returns the bytes that the successful tasks have sent to other stores or read from them.
func (c *Carrier) Carried() int64 { return c.carried.Load() }

// Run accepts tasks until ctx ends, and then stops them.
func (c *Carrier) Run(ctx context.Context) error {
	c.mu.Lock()
	c.tasks = map[string]*task{}
	c.mu.Unlock()
	<-ctx.Done()
	defer c.running.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tasks {
		t.expiry.Stop()
		t.stop()
	}
	c.tasks = nil
	return nil
}

// Handle responds to a Poll when its task has ended or needs credit, and otherwise after pollWait.
func (c *Carrier) Handle(ctx context.Context, _ layout.NodeID, p Poll) (Report, error) {
	t := c.find(ctx, p)
	if t == nil {
		return Report{Declined: true}, nil
	}
	if p.Stop {
		t.stop()
	}
	t.expiry.Reset(lease)
	t.credit.Grant(p.Credit)
	timeout := time.After(pollWait)
	for {
		var r Report
		late := false
		select {
		case <-ctx.Done(): // the leader has hung up, and never polls again after that
			t.stop()
			return r, ctx.Err()
		case <-t.done:
			return t.outcome, nil
		case <-t.credit.Spent():
		case <-timeout:
			late = true
		}
		if r.Moved, r.Wanted = t.credit.State(); late || r.Wanted > 0 {
			return r, nil
		}
	}
}

// find returns the task of a Poll, and starts it if it is new. It returns nil if this node cannot do that.
func (c *Carrier) find(ctx context.Context, p Poll) *task {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.tasks[p.ID]; t != nil || c.tasks == nil || p.Order == nil || c.Handlers[p.Order.Kind] == nil {
		return t
	}
	memory := c.Memory.LeaseFor(ctx, shares.Reading)
	if !memory.Try(inflight.TransferMemory) {
		return nil
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	t := &task{credit: inflight.NewCredit(), stop: stop, done: make(chan struct{})}
	t.expiry = time.AfterFunc(lease, func() {
		stop()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.tasks, p.ID)
	})
	c.tasks[p.ID] = t
	c.running.Go(func() {
		defer close(t.done)
		defer memory.Release()
		t.outcome = c.outcome(ctx, p.Order, t.credit)
	})
	return t
}

// outcome does a task, and returns its last report.
func (c *Carrier) outcome(ctx context.Context, o *Order, credit *inflight.Credit) (r Report) {
	result, err := c.do(ctx, o, credit)
	r.Moved, _ = credit.State()
	switch status := remote.Status(err); {
	case err == nil:
		r.Result = result
		c.carried.Add(r.Moved)
	case ctx.Err() != nil, errors.Is(err, errDeclined):
		r.Declined = true
	case remote.FromS3(err) && (status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests):
		r.Declined, r.StoreBusy = true, true
	default:
		r.Failure = err.Error()
	}
	return r
}

func (c *Carrier) do(ctx context.Context, o *Order, credit *inflight.Credit) ([]byte, error) {
	store, err := c.Stores(ctx, o.Target, o.Bucket)
	if err != nil {
		return nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	c.running.Go(func() { fail(watch(ctx, store, credit)) })
	result, err := c.Handlers[o.Kind](credit.With(ctx), store, o.Request)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return result, err
}

// watch returns when ctx ends or the store is out of reach. It tells a network that drops packets from a store that
// takes long for one part.
func watch(ctx context.Context, store *remote.Client, credit *inflight.Credit) error {
	var seen int64
	stalled := func() bool {
		moved, wanted := credit.State()
		same := moved == seen
		seen = moved
		return same && wanted == 0
	}
	for tick.Sleep(ctx, probeAfter) == nil {
		if !stalled() {
			continue
		}
		probe, cancel := context.WithTimeout(ctx, probeTimeout)
		err := store.XML(probe, remote.Request{Method: http.MethodHead}, nil)
		cancel()
		if err != nil && remote.Status(err) == 0 && stalled() {
			return fmt.Errorf("no response from %s: %w", store.Endpoint(), err)
		}
	}
	return nil
}
