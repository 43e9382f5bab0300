package link

import (
	"slices"

	"github.com/hashicorp/raft"
)

// maxEarlyBytes limits the entries that cross the network twice. Larger batches already share their syncs widely.
const maxEarlyBytes = 16 << 10

// SendEarly sends entries that the leader is about to store to the voters that have all earlier ones, so that all
// drives sync at the same time. It does not block, and does nothing on a follower. See DESIGN.md, "Sending entries early".
func (t *Transport) SendEarly(entries []*raft.Log) {
	size := 0
	for _, e := range entries {
		size += len(e.Data)
		if e.Type != raft.LogCommand || size > maxEarlyBytes {
			return
		}
	}
	voters := slices.DeleteFunc(slices.Clone(t.cfg.Servers()), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	if len(voters) < 3 {
		return
	}
	for _, s := range voters {
		t.commits.sendEarly(s.ID, entries)
	}
}

// sendEarly uses the member's one extra request for the entries that follow its last acknowledged entry.
func (c *commitNotifier) sendEarly(id raft.ServerID, entries []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.members[id]
	if k == nil || c.closed || k.sending {
		return
	}
	follows := entries[0].Term == k.end.Term && entries[0].Index == k.end.PrevLogEntry+1
	if !follows || c.cfg.Stuck() || !c.cfg.ReplicatesTo(k.end.Term, id) {
		return
	}
	args := k.end
	args.Entries = entries
	args.LeaderCommitIndex = min(c.cfg.Committed(), args.PrevLogEntry)
	k.sending = true
	c.running.Go(func() {
		_ = c.send(id, &args) // only the response to Raft's own request counts
		c.update(id, func(k *memberProgress) { k.sending = false })
	})
}
