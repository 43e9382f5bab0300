// Package events logs what happens on a node, and records it in the registry's list of events.
// Callers never wait for the registry, except in RecordChange. Events that arrive before the registry
// is open wait in a bounded queue.
package events

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// Recorder queues the events of one node. It is safe for concurrent use.
type Recorder struct {
	self         layout.NodeID
	log          *slog.Logger
	queue        chan queuedEvent
	clientEvents HourlyQuota
}

// NewRecorder returns the Recorder of a node.
func NewRecorder(self layout.NodeID, log *slog.Logger) *Recorder {
	return &Recorder{self: self, log: log, queue: make(chan queuedEvent, maxQueued)}
}

// maxQueued is how many events a node keeps for a registry it cannot reach.
const maxQueued = 64

// Record has an event recorded soon. It never blocks; what it has no room for is
// in the log only.
func (r *Recorder) Record(kind string, store layout.StoreID, reason string) {
	r.RecordEvent(metadata.Event{Kind: kind, Node: r.self, Store: store, Reason: reason})
}

// queuedEvent is an event on its way to the registry.
type queuedEvent struct {
	metadata.Event
	done chan struct{}
}

// RecordEvent returns a channel that is closed once the event is recorded, or given up.
func (r *Recorder) RecordEvent(e metadata.Event) <-chan struct{} {
	return r.RecordAt(slog.LevelInfo, e)
}

// RecordAt is RecordEvent with a log level, for a failure that no other log line reports.
func (r *Recorder) RecordAt(level slog.Level, e metadata.Event) <-chan struct{} {
	attrs := []any{"kind", e.Kind, "reason", e.Reason}
	if !e.Store.IsZero() {
		attrs = append(attrs, "store", e.Store)
	}
	r.log.Log(context.Background(), level, "event", attrs...)
	e.At = time.Now() // the registry may record it much later
	if len(e.Reason) > metadata.MaxEventReason {
		e.Reason = e.Reason[:metadata.MaxEventReason]
	}
	done := make(chan struct{})
	select {
	case r.queue <- queuedEvent{e, done}:
	default:
		close(done)
	}
	return done
}

// eventRetry is the pause between two tries to record an event.
const eventRetry = time.Second

// Run records what was told until ctx ends. A fenced store is among
// the news: the registry may be on another drive.
func (r *Recorder) Run(ctx context.Context, registry *metadata.Raft) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-r.queue:
			request := layout.NewRequestID() // one for all tries: it is one event
			for {
				err := registry.RecordEvents(ctx, request, []metadata.Event{e.Event})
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

// LimitedWarnings returns a function that records a limited number of events per hour. Clients and
// destinations can cause these events at will, and must not push others out of the registry.
func (r *Recorder) LimitedWarnings() func(kind, reason string) {
	var budget HourlyQuota
	return func(kind, reason string) {
		if budget.Take() {
			r.RecordAt(slog.LevelWarn, metadata.Event{Kind: kind, Reason: reason})
		}
	}
}
