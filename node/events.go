package node

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// maxUntold is how many events a node keeps for a registry it cannot reach.
const maxUntold = 64

// tell has an event recorded soon. It never blocks; what it has no room for is
// in the log only.
func (n *Node) tell(kind string, store layout.StoreID, reason string) {
	n.tellEvent(metadata.Event{Kind: kind, Node: n.id, Store: store, Reason: reason})
}

// untoldEvent is an event on its way to the registry.
type untoldEvent struct {
	metadata.Event
	done chan struct{}
}

// tellEvent returns a channel that is closed once the event is recorded, or given up.
func (n *Node) tellEvent(e metadata.Event) <-chan struct{} {
	n.log.Info("event", "kind", e.Kind, "store", e.Store, "reason", e.Reason)
	if len(e.Reason) > metadata.MaxEventReason {
		e.Reason = e.Reason[:metadata.MaxEventReason]
	}
	done := make(chan struct{})
	select {
	case n.untold <- untoldEvent{e, done}:
	default:
		close(done)
	}
	return done
}

// eventRetry is the pause between two tries to record an event.
const eventRetry = time.Second

// recordEvents records what was told until ctx ends. A fenced store is among
// the news: the registry may be on another drive.
func (n *Node) recordEvents(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-n.untold:
			request := layout.NewRequestID() // one for all tries: it is one event
			for {
				err := n.registry.RecordEvents(ctx, request, []metadata.Event{e.Event})
				if err == nil || errors.Is(err, metadata.ErrInvalid) {
					close(e.done)
					break
				}
				select {
				case <-ctx.Done():
					return nil
				case <-time.After(eventRetry):
				}
			}
		}
	}
}
