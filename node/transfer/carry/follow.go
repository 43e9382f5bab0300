package carry

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/transfer/inflight"
	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	stopTimeout = time.Second
	// grantWait is the longest time for which the leader collects credit before it passes that on.
	grantWait = 100 * time.Millisecond
	// grantStep is what one read of a local transfer takes from the bandwidth limit, so all get an equal share.
	grantStep = 32 << 10
)

// follow starts a task on a node, and polls it until it has ended.
func (p *Pool) follow(ctx context.Context, node layout.NodeID, o *Order) ([]byte, error) {
	poll := Poll{ID: rand.Text(), Order: o}
	defer func() {
		if ctx.Err() != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
			defer cancel()
			_, _ = p.Call(ctx, node, Poll{ID: poll.ID, Stop: true}) // otherwise the lease ends it
		}
	}()
	window := inflight.Of(ctx)
	var credit grants
	var last Report
	for {
		store, err := p.Stores(ctx, o.Target, o.Bucket) // the limit may have changed
		if err != nil {
			return nil, errDeclined // the carrier is not at fault
		}
		poll.Credit = credit.next(ctx, store, last)
		r, err := p.Call(ctx, node, poll)
		if err != nil {
			return nil, err
		}
		window.Moved(int(max(r.Moved-last.Moved, 0)))
		switch {
		case r.StoreBusy:
			window.Overloaded()
			return nil, errStoreBusy
		case r.Declined:
			return nil, errDeclined
		case r.Failure != "":
			return nil, errors.New(r.Failure)
		case r.Result != nil:
			window.Answered()
			return r.Result, nil
		}
		poll.Order, last = nil, r
	}
}

// grants takes the credit of one task from the bandwidth limit of its target.
type grants struct {
	total    int64
	reserved int64 // bytes that are added to total at due
	due      time.Time
}

// next returns the credit for the Poll that follows a report. It takes at most grantWait.
func (g *grants) next(ctx context.Context, store *remote.Client, last Report) int64 {
	burst := store.Burst()
	if burst == 0 {
		return unlimited
	}
	g.total = max(g.total, last.Moved) // the task may have begun without a limit
	deadline := time.Now().Add(grantWait)
	for goal := g.total + min(last.Wanted, burst); g.total < goal; {
		if g.reserved == 0 {
			g.reserved = min(goal-g.total, grantStep)
			g.due = time.Now().Add(store.Reserve(int(g.reserved)))
		}
		if tick.Sleep(ctx, min(time.Until(g.due), time.Until(deadline))) != nil || g.due.After(deadline) {
			break
		}
		g.total += g.reserved
		g.reserved = 0
	}
	return g.total
}
