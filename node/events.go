package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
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
func (n *Node) tellEvent(e metadata.Event) <-chan struct{} { return n.tellEventAs(slog.LevelInfo, e) }

// tellEventAs is tellEvent with a log level, for a failure that no other log line reports.
func (n *Node) tellEventAs(level slog.Level, e metadata.Event) <-chan struct{} {
	attrs := []any{"kind", e.Kind, "reason", e.Reason}
	if !e.Store.IsZero() {
		attrs = append(attrs, "store", e.Store)
	}
	n.log.Log(context.Background(), level, "event", attrs...)
	e.At = time.Now() // the registry may record it much later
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
				if tick.Sleep(ctx, eventRetry) != nil {
					return nil
				}
			}
		}
	}
}

// limitedWarnings returns a function that records a limited number of events per hour. Clients and
// destinations can cause these events at will, and must not push others out of the registry.
func (n *Node) limitedWarnings() func(kind, reason string) {
	var budget hourlyQuota
	return func(kind, reason string) {
		if budget.take() {
			n.tellEventAs(slog.LevelWarn, metadata.Event{Kind: kind, Reason: reason})
		}
	}
}
