package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/holds"
)

// Garbage implements admin.Service. It reports how much data of deleted parts is waiting to be freed, in total and
// for each drive.
func (o *Operator) Garbage(ctx context.Context) (admin.GarbageStatus, error) {
	survey, err := o.open.Background.Garbage.Survey(ctx)
	if err != nil {
		return admin.GarbageStatus{}, err
	}
	s := admin.GarbageStatus{
		GraceSeconds: o.open.GCGrace.Seconds(), Entries: survey.Entries, Parts: survey.Parts,
		Waiting: admin.Amount(survey.Waiting), Due: admin.Amount(survey.Due),
		OldestSeconds: (time.Duration(survey.Oldest) * time.Millisecond).Seconds(),
	}
	for _, node := range admin.Present(o.open.Status.Nodes(ctx)) {
		for _, store := range node.Stores {
			share := admin.GarbageShare{Store: store.ID, Node: node.Ref(), Freed: store.Freed, UncompactedBytes: store.UncompactedBytes}
			if waiting := survey.Stores[store.ID]; waiting != nil {
				share.Waiting = admin.Amount(*waiting)
			}
			s.Stores = append(s.Stores, share)
		}
	}
	return s, nil
}

// SweepGarbage implements admin.Service. It asks the leader to free the chunks whose grace period has passed.
func (o *Operator) SweepGarbage(ctx context.Context) (admin.GarbageSwept, error) {
	leader := o.open.Registry.Status().Leader
	switch {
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

// ReleaseRegistry implements admin.HoldService. After a restore or recovery of the registry, two holds prevent
// deletions: the nodes free no chunks, and the registry keeps all versions in buckets with object lock.
// ReleaseRegistry ends both holds (see package holds).
func (o *Operator) ReleaseRegistry(ctx context.Context) error {
	err := o.changeHold(ctx, holds.Change{Release: true})
	if failed := o.open.Registry.ReleaseVersions(ctx); failed != nil {
		err = errors.Join(err, fmt.Errorf("versions in buckets with object lock may still be held; repeat the command: %w", failed))
	}
	return err
}

// PauseGarbage implements admin.HoldService. It stops all nodes from freeing chunks for the duration d. A duration
// of 0 ends the pause.
func (o *Operator) PauseGarbage(ctx context.Context, d time.Duration) error {
	return o.changeHold(ctx, holds.Change{Pause: d})
}

// changeHold sends change to every node. If some nodes fail, the change stays in effect on the others, and the
// error names the nodes that failed.
func (o *Operator) changeHold(ctx context.Context, change holds.Change) (err error) {
	_, silent := calls.Question[holds.Change, struct{}]{Service: calls.Hold, Local: o.open.Background.HandleHold, Timeout: holds.Timeout}.AskAll(ctx, o.cfg.Calls, o.open.View.Nodes(), change)
	for _, node := range silent {
		err = errors.Join(err, fmt.Errorf("%s: %s", node.Name, node.Why))
	}
	if err != nil {
		return fmt.Errorf("%w: applied on all nodes except the following; repeat the command when they are back online: %w", admin.ErrUnavailable, err)
	}
	return nil
}
