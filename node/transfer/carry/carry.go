// Package carry spreads the large transfers of replication and migration over the nodes of a cluster. The leader hands
// one part at a time to a node, the carrier, and uses the result.
//
// A task never changes what a client can see, so it may run late or twice. If a carrier fails, another node does the
// task, and only the leader's own errors are reported. DESIGN.md describes the protocol.
package carry

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// MinSize is the smallest transfer that is worth the extra requests. It is below the smallest part that S3 allows.
const MinSize = 4 << 20

// A task is offered to at most maxOffers carriers, and to none after offerTime. An idle node that refuses at once thus
// does not turn its share over to the leader, and a task waits for only one node that does not respond.
const (
	maxOffers = 4
	offerTime = time.Second
)

// Stores returns this node's client for a bucket of a target.
type Stores func(ctx context.Context, target, bucket string) (*remote.Client, error)

// Node is a node that can carry.
type Node struct {
	ID   layout.NodeID
	Name string
}

// Pool is the leader's end. It is safe for concurrent use. With a nil *Pool, everything runs on this node.
type Pool struct {
	Others func() []Node // the other nodes that are online
	Call   func(context.Context, layout.NodeID, Poll) (Report, error)
	Stores Stores
	Logger *slog.Logger

	roster   roster
	failures atomic.Int64
}

// Task is one transfer.
type Task[Result any] struct {
	Kind           string // selects the carrier's Handler
	Target, Bucket string // of the other store
	Size           int64  // an estimate is enough
	Request        any

	Accept func(Result) error // uses a carrier's result
	Local  func() error       // does the work of both the carrier and Accept
}

// Shares reports whether another node might get a transfer of this size.
func (p *Pool) Shares(size int64) bool { return p != nil && size >= MinSize && len(p.Others()) > 0 }

// Failures counts how often a carrier has failed at a task that another node then completed.
func (p *Pool) Failures() int64 { return p.failures.Load() }

// Run runs the task on the least busy node, which may be this one. It returns the error of Accept, Local or ctx.
func (t Task[Result]) Run(ctx context.Context, p *Pool) error {
	if !p.Shares(t.Size) {
		return t.Local()
	}
	failures, err := t.try(ctx, p)
	for _, f := range failures {
		if err == nil {
			p.failures.Add(1)
		}
		switch {
		case f.paused && err != nil:
			p.roster.note(route{f.node.ID, t.Target}, nil) // nothing shows that the carrier was at fault
		case f.paused:
			p.Logger.WarnContext(ctx, "a node could not copy a part, so another copied it", "peer", f.node.Name, "target", t.Target, "err", f.err)
		}
	}
	return err
}

// failure is a carrier's failed try.
type failure struct {
	node   Node
	err    error
	paused bool // the carrier's pause began with it
}

// try offers the task to one node after another. The last is this one.
func (t Task[Result]) try(ctx context.Context, p *Pool) (failures []failure, _ error) {
	others := p.Others()
	began := time.Now()
	for offers := 1; ; offers++ {
		node, release := p.roster.choose(others, t.Target, t.Size)
		if node == (Node{}) {
			err := t.Local()
			release()
			return failures, err
		}
		result, err := t.delegate(ctx, p, node.ID)
		paused := ctx.Err() == nil && p.roster.note(route{node.ID, t.Target}, err)
		release()
		if ctx.Err() != nil {
			return failures, ctx.Err()
		}
		if err == nil {
			if err = t.Accept(result); !errors.Is(err, metadata.ErrAttemptFenced) { // else the carrier has restarted
				return failures, err
			}
		}
		if !errors.Is(err, errDeclined) {
			failures = append(failures, failure{node, err, paused})
		}
		if offers == maxOffers || time.Since(began) > offerTime || errors.Is(err, errStoreBusy) {
			others = nil
		}
	}
}

func (t Task[Result]) delegate(ctx context.Context, p *Pool, node layout.NodeID) (result Result, err error) {
	request, err := encode(t.Request)
	if err != nil {
		return result, err
	}
	response, err := p.follow(ctx, node, &Order{Kind: t.Kind, Target: t.Target, Bucket: t.Bucket, Request: request})
	if err != nil {
		return result, err
	}
	return decode[Result](response)
}
