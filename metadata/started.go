package metadata

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Raft uses its transport before NewRaft returns. What the transport asks of it must have
// an answer by then: nothing is known.

// bringsUp reports whether this node leads term and has to bring the member up
// to date.
func (r *Raft) bringsUp(term uint64, id raft.ServerID) bool {
	return r.hasStarted() && r.raft.State() == raft.Leader && r.raft.CurrentTerm() == term &&
		slices.ContainsFunc(r.servers(), func(s raft.Server) bool { return s.ID == id })
}

// commitIndex is Raft's, 0 before there is one.
func (r *Raft) commitIndex() uint64 {
	if !r.hasStarted() {
		return 0
	}
	return r.raft.CommitIndex()
}

// latestServers are those of servers, none before there are any.
func (r *Raft) latestServers() []raft.Server {
	if !r.hasStarted() {
		return nil
	}
	return r.servers()
}

// hasStarted reports whether raft is set: it begins to call its transport before.
func (r *Raft) hasStarted() bool { return isClosed(r.started) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// isOnlyServer reports whether the cluster is known to have a single node.
func (r *Raft) isOnlyServer() bool { return len(r.latestServers()) == 1 }
