package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/drives"
)

const (
	// skipGraceTimeout limits the wait for the leader, which responds after at most a few seconds of work.
	skipGraceTimeout = 10 * time.Second
	// announceTimeout is how long drives get to announce that they are no longer full.
	announceTimeout = 3 * time.Second
)

// SkipGraceEndpoint returns the route that frees deleted data without waiting for its grace period.
func (o *Operator) SkipGraceEndpoint() admin.Binding { return admin.SkipGrace.Handle(o.skipGrace) }

func (o *Operator) skipGrace(ctx context.Context, _ admin.None) (admin.GarbageSwept, error) {
	if err := o.open.Gate.KnownHold(o.open.Status.Nodes(ctx)); err != nil {
		return admin.GarbageSwept{}, fmt.Errorf("%w: nothing was freed, because the override does not end a hold: %w", admin.ErrRefused, err)
	}
	leader := o.open.Registry.Status().Leader
	if leader.IsZero() {
		return admin.GarbageSwept{}, fmt.Errorf("%w: no leader is known", metadata.ErrUnavailable)
	}
	skip := calls.Question[struct{}, admin.GarbageSwept]{Service: calls.SkipGrace, Local: o.open.Background.HandleSkipGrace, Timeout: skipGraceTimeout}
	swept, err := skip.AskOne(ctx, o.cfg.Calls, leader, struct{}{})
	if err != nil {
		return swept, fmt.Errorf("%w: the leader, %s: %w", admin.ErrUnavailable, o.open.View.Ref(leader).Name, err)
	}
	if swept.Freed.Bytes > 0 {
		o.awaitSpace(ctx)
	}
	return swept, nil
}

// awaitSpace waits briefly until no drive is full, so that an upload right after the command is not refused.
func (o *Operator) awaitSpace(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	for id := range o.open.View.Current().Drives {
		for o.open.View.Current().Drives[id].Full {
			if tick.Sleep(ctx, drives.PollInterval) != nil {
				return
			}
		}
	}
}
