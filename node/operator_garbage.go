package node

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Garbage implements admin.Service.
func (o operator) Garbage(ctx context.Context) (admin.GarbageStatus, error) {
	survey, err := o.garbage.Survey(ctx)
	if err != nil {
		return admin.GarbageStatus{}, err
	}
	s := admin.GarbageStatus{
		GraceSeconds: o.cfg.GCGrace.Seconds(), Entries: survey.Entries, Parts: survey.Parts,
		Waiting: admin.Amount(survey.Waiting), Due: admin.Amount(survey.Due),
		OldestSeconds: (time.Duration(survey.Oldest) * time.Millisecond).Seconds(),
	}
	for _, node := range admin.Present(o.nodes(ctx)) {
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

// SweepGarbage implements admin.Service: it has the leader free what is due.
func (o operator) SweepGarbage(ctx context.Context) (admin.GarbageSwept, error) {
	leader := o.registry.Status().Leader
	switch {
	case leader.IsZero():
		return admin.GarbageSwept{}, fmt.Errorf("%w: no leader is known", metadata.ErrUnavailable)
	case leader == o.id:
		return o.handleSweep(ctx, o.id, struct{}{})
	}
	swept, err := ask[admin.GarbageSwept](ctx, o.Node, leader, serviceSweep, struct{}{})
	if err != nil {
		err = fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return swept, err
}

// sweepTime bounds a sweep that somebody waits for; the next one goes on where
// it ended.
const sweepTime = 3 * time.Second

func (n *Node) handleSweep(ctx context.Context, _ layout.NodeID, _ struct{}) (admin.GarbageSwept, error) {
	if !n.isOpen() {
		return admin.GarbageSwept{}, errStarting
	}
	if err := n.chunksHeld(); err != nil {
		return admin.GarbageSwept{}, fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	bounded, cancel := context.WithTimeout(ctx, sweepTime)
	defer cancel()
	swept, err := n.garbage.Sweep(bounded)
	unfinished := bounded.Err() != nil && ctx.Err() == nil
	if unfinished {
		err = nil
	}
	return admin.GarbageSwept{
		Freed: admin.Amount{Chunks: swept.Chunks, Bytes: swept.Bytes}, Parts: swept.Parts, Waiting: swept.Waiting, Refused: swept.Refused, Unfinished: unfinished,
	}, err
}
