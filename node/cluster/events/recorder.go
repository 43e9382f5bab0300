// Package events logs notable events on a node, and adds them to the cluster's event list in the registry (the
// metadata store). Events wait in a bounded queue until the registry is open and available. Only RecordChange
// waits for the registry; the other methods that record an event never block.
package events

import (
	"context"
	"errors"
	"fmt"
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

// NewRecorder returns a Recorder for the node self. Events reach the registry only while Run is running.
func NewRecorder(self layout.NodeID, log *slog.Logger) *Recorder {
	return &Recorder{self: self, log: log, queue: make(chan queuedEvent, maxQueued)}
}

// maxQueued is the maximum number of events that wait for the registry. Further events are only logged.
const maxQueued = 64

// Record logs an event of this node and queues it for the registry. The argument store is the drive that the event
// concerns, or zero. Record never blocks: if the queue is full, the event is only logged.
func (r *Recorder) Record(kind string, drive layout.DriveID, reason string) {
	r.RecordEvent(metadata.Event{Kind: kind, Node: r.self, Drive: drive, Reason: reason})
}

// RecordMissing records why this node does not use the drive in dir.
func (r *Recorder) RecordMissing(drive layout.DriveID, dir string, why error) {
	reason := fmt.Sprintf("%s: %v", dir, why)
	r.RecordEvent(metadata.Event{Kind: metadata.EventDriveMissing, Node: r.self, Drive: drive, Subject: dir, Reason: reason})
}

// queuedEvent is an event that waits in the queue. Run closes done once the registry has stored the event or
// rejected it as invalid.
type queuedEvent struct {
	metadata.Event
	done chan struct{}
}

// RecordEvent logs e and queues it for the registry. It returns a channel that is closed once the event has been
// stored, or dropped because it is invalid or the queue is full.
func (r *Recorder) RecordEvent(e metadata.Event) <-chan struct{} {
	return r.RecordAt(slog.LevelInfo, e)
}

// RecordAt is like RecordEvent, which logs at the info level, but logs the event at the given level. Use it to log
// a failure as a warning or error if the caller does not log that failure itself.
func (r *Recorder) RecordAt(level slog.Level, e metadata.Event) <-chan struct{} {
	attrs := []any{"kind", e.Kind, "reason", e.Reason}
	if !e.Drive.IsZero() {
		attrs = append(attrs, "store", e.Drive)
	}
	r.log.Log(context.Background(), level, "event", attrs...)
	e.At = time.Now() // set here, because the registry may store the event much later
	e.Reason = e.Reason[:min(len(e.Reason), metadata.MaxEventReason)]
	e.Subject = e.Subject[:min(len(e.Subject), metadata.MaxEventReason)]
	done := make(chan struct{})
	select {
	case r.queue <- queuedEvent{e, done}:
	default:
		close(done)
	}
	return done
}

// eventRetry is the interval between attempts to store an event.
const eventRetry = time.Second

// Run stores the queued events in the registry, in order, until ctx is done. It retries an event until the
// registry has stored it or rejected it as invalid.
func (r *Recorder) Run(ctx context.Context, registry *metadata.Raft) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-r.queue:
			request := layout.NewRequestID() // all attempts use the same ID, so that the event is stored only once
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

// LimitedWarnings returns a function that logs and records warning events, and discards those that exceed an
// HourlyQuota. It is meant for events that clients or external destinations can trigger at any rate, and that must
// not evict other events from the registry.
func (r *Recorder) LimitedWarnings() func(kind, reason string) {
	var budget HourlyQuota
	return func(kind, reason string) {
		if budget.Take() {
			r.RecordAt(slog.LevelWarn, metadata.Event{Kind: kind, Reason: reason})
		}
	}
}
