package metadata

import (
	"time"

	"github.com/hashicorp/raft"
)

// After a failure, and after a message that had no room for all entries, Raft's library sends a member
// more when there is a new entry, or by a timer for each member. Those run while all is well, too, and
// would be a quarter of what wakes an idle leader. So they are long, and the leader sees to a new entry.

// resendTimeouts is how many election time-outs those timers take, at least.
const resendTimeouts = 5

// resendSoon notes that some member may lack entries that are not on their way.
func (r *Raft) resendSoon() {
	select {
	case r.lead.interrupted <- struct{}{}:
	default:
	}
}

// resend appends an empty entry after resendSoon, unless another comes soon.
func (r *Raft) resend() {
	for {
		select {
		case <-r.lead.interrupted:
		case <-r.ctx.Done():
			return
		}
		last := r.raft.LastIndex()
		select {
		case <-time.After(r.cfg.HeartbeatTimeout / 8):
		case <-r.ctx.Done():
			return
		}
		if r.raft.State() == raft.Leader && r.raft.LastIndex() == last && r.space.now() != roomNone {
			r.workers.Go(func() { _, _ = r.proposePack(pack{}) }) // it may need the next one to get through
		}
	}
}
