package events

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// This file records who changed the cluster's configuration. An event is an entry in the cluster's event list,
// which is stored in the registry and shown to operators.

// auditTimeout limits how long RecordChange delays the response to an admin request.
const auditTimeout = 2 * time.Second

// RecordChange records an event for a change that an operator made. It waits up to auditTimeout for the registry
// to store the event, so that the event is not lost if the node stops right after it responds.
func (r *Recorder) RecordChange(ctx context.Context, kind, reason string) {
	select {
	case <-r.RecordEvent(metadata.Event{Kind: kind, Node: r.self, Reason: reason}):
	case <-ctx.Done():
	case <-time.After(auditTimeout):
	}
}

// AuditSetting logs that a client has changed the policy or another setting of a bucket. It also records the
// change as an event, up to clientEventsPerHour times per hour.
func (r *Recorder) AuditSetting(a *traffic.Request) {
	actor := fmt.Sprintf("user %q, key %q, from %s", a.User, a.AccessKey, a.Client)
	if a.Session != "" {
		actor += fmt.Sprintf(", session %q, parent key %q, subject %q", a.Session, a.ParentKey, a.Subject)
	}
	what := fmt.Sprintf("%s bucket=%q", a.Op, a.Bucket)
	r.log.Info(admin.AuditMessage, "actor", actor, "what", what, "result", "done", "request_id", a.RequestID)
	if r.clientEvents.Take() {
		r.RecordEvent(metadata.Event{Kind: metadata.EventSettings, Node: r.self, Reason: fmt.Sprintf("%s (%s)", what, actor)})
	}
}

// clientEventsPerHour is the number of events per hour that one HourlyQuota allows. The registry keeps a limited
// number of events, so without a quota, events that clients cause could evict all others.
const clientEventsPerHour = 20

// HourlyQuota limits the rate of events to clientEventsPerHour. The zero value is ready to use, and it is safe for
// concurrent use.
type HourlyQuota struct {
	mu    sync.Mutex
	began time.Time
	taken int
}

// Take counts one event, and reports whether it is within the quota. The count restarts with the first call after
// an hour has passed.
func (q *HourlyQuota) Take() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if time.Since(q.began) >= time.Hour {
		q.began, q.taken = time.Now(), 0
	}
	q.taken++
	return q.taken <= clientEventsPerHour
}
