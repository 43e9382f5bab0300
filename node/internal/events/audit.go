package events

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/dialect"
)

// auditTimeout is how long the answer to an operator waits for the event of the change.
const auditTimeout = 2 * time.Second

// RecordChange makes an event of what an operator did. It waits for the registry, so that the
// event outlives a node that stops right after its answer.
func (r *Recorder) RecordChange(ctx context.Context, kind, reason string) {
	select {
	case <-r.RecordEvent(metadata.Event{Kind: kind, Node: r.self, Reason: reason}):
	case <-ctx.Done():
	case <-time.After(auditTimeout):
	}
}

// AuditSetting records that a client changed a policy or another setting of a bucket.
func (r *Recorder) AuditSetting(a *dialect.Access) {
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

// clientEventsPerHour is how many events clients cause by one node. More could push all others
// out of the registry; the log has all.
const clientEventsPerHour = 20

// HourlyQuota counts up to clientEventsPerHour.
type HourlyQuota struct {
	mu    sync.Mutex
	began time.Time
	taken int
}

func (q *HourlyQuota) Take() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if time.Since(q.began) >= time.Hour {
		q.began, q.taken = time.Now(), 0
	}
	q.taken++
	return q.taken <= clientEventsPerHour
}
