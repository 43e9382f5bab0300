package link

import (
	"sync"

	"github.com/hashicorp/raft"
)

// commitNotifier lets the leader tell members promptly that entries are committed. hashicorp/raft sends the commit
// index only with the next entries or, if none follow, after its CommitTimeout. That delay is too long for a read
// on a follower that waits for a recent write. The notifier therefore sends an extra AppendEntries request that
// has the commit index but no entries.
//
// The extra request may overtake Raft's own requests. This is safe because its PrevLogEntry is the last entry that
// the member has acknowledged. The member accepts the request only if it has that entry. By Raft's log matching
// property, the member's log is then identical to the leader's up to that entry. The commit index in the request
// is never higher than the index of that entry.
type commitNotifier struct {
	cfg  Config
	send func(raft.ServerID, *raft.AppendEntriesRequest) error

	mu      sync.Mutex
	closed  bool
	members map[raft.ServerID]*memberProgress
	running sync.WaitGroup
}

// memberProgress is what the leader knows about one member's log and commit index.
type memberProgress struct {
	end     raft.AppendEntriesRequest // the template of the extra request; PrevLogEntry is the member's last acknowledged entry
	known   uint64                    // the commit index that the member has received
	wanted  uint64                    // the commit index that the member needs to learn
	sending bool
}

// tell arranges for a member to learn that the entries up to index are committed, as soon as it has stored them.
func (c *commitNotifier) tell(id raft.ServerID, index uint64) {
	c.update(id, func(k *memberProgress) { k.wanted = max(k.wanted, index) })
}

// acknowledged records that a member accepted an AppendEntries request.
func (c *commitNotifier) acknowledged(id raft.ServerID, args *raft.AppendEntriesRequest) {
	end := *args
	if n := len(args.Entries); n > 0 {
		end.PrevLogEntry, end.PrevLogTerm = args.Entries[n-1].Index, args.Entries[n-1].Term
	}
	end.Entries, end.LeaderCommitIndex = nil, 0
	c.update(id, func(k *memberProgress) {
		if end.Term > k.end.Term || end.Term == k.end.Term && end.PrevLogEntry > k.end.PrevLogEntry {
			k.end = end
		}
		k.known = max(k.known, min(args.LeaderCommitIndex, end.PrevLogEntry))
	})
}

// update applies `change` to a member's progress. It then sends the commit index memberProgress.wanted to the
// member, if the member has stored the entry at that index but does not know that the entry is committed. It sends
// nothing while this server's disk is stuck, or if this server is no longer the leader of the term in which the
// member acknowledged the entry.
func (c *commitNotifier) update(id raft.ServerID, change func(*memberProgress)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.members[id]
	if k == nil {
		k = &memberProgress{}
		c.members[id] = k
	}
	change(k)
	if c.closed || k.sending || k.known >= k.wanted || k.wanted > k.end.PrevLogEntry || c.cfg.Stuck() || !c.cfg.ReplicatesTo(k.end.Term, id) {
		return
	}
	args := k.end
	args.LeaderCommitIndex = k.wanted
	k.sending = true
	c.running.Go(func() {
		err := c.send(id, &args)
		c.mu.Lock()
		k.sending = false
		c.mu.Unlock()
		if err == nil {
			c.acknowledged(id, &args)
		}
	})
}

// close waits for the requests in flight. The caller must close the network transport first, so that those
// requests fail instead of blocking.
func (c *commitNotifier) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.running.Wait()
}
