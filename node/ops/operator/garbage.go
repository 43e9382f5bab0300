package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/holds"
)

// Garbage reports how much data of deleted parts is waiting to be freed, in total and
// for each drive.
func (o *Operator) Garbage(ctx context.Context) (admin.GarbageStatus, error) {
	survey, err := o.open.Background.Garbage.Survey(ctx)
	if err != nil {
		return admin.GarbageStatus{}, err
	}
	s := admin.GarbageStatus{
		GraceSeconds: o.open.GCGrace.Get().Seconds(), Entries: survey.Entries, Parts: survey.Parts,
		Waiting: admin.Amount(survey.Waiting), Due: admin.Amount(survey.Due),
		OldestSeconds: (time.Duration(survey.Oldest) * time.Millisecond).Seconds(),
	}
	nodes := admin.Present(o.open.Status.Nodes(ctx))
	s.Freeing = o.open.Background.Freeing(nodes)
	for _, node := range nodes {
		for _, drive := range node.Stores {
			share := admin.GarbageShare{Store: drive.ID, Node: node.Ref(), Freed: drive.Freed, UncompactedBytes: drive.UncompactedBytes}
			if waiting := survey.Drives[drive.ID]; waiting != nil {
				share.Waiting = admin.Amount(*waiting)
			}
			s.Stores = append(s.Stores, share)
		}
	}
	return s, nil
}

// SweepGarbage has the leader free what is due.
// The chunks of a deleted part are kept for a grace period. SweepGarbage
// asks the leader to immediately free the chunks whose grace period has passed.
func (o *Operator) SweepGarbage(ctx context.Context) (admin.GarbageSwept, error) {
	leader := o.open.Registry.Status().Leader
	switch hold := o.open.Gate.KnownHold(nil); {
	case holds.IsPlanned(hold): // the leader's refusal would arrive as a fault
		return admin.GarbageSwept{}, fmt.Errorf("%w: %w", admin.ErrRefused, hold)
	case leader.IsZero():
		return admin.GarbageSwept{}, fmt.Errorf("%w: no leader is known", metadata.ErrUnavailable)
	case leader == o.cfg.Self:
		return o.open.Background.HandleSweep(ctx, o.cfg.Self, struct{}{})
	}
	swept, err := calls.Ask[admin.GarbageSwept](ctx, o.cfg.Calls, leader, calls.Sweep, struct{}{})
	if err != nil {
		err = fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return swept, err
}
