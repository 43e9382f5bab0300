package metadata

import (
	"slices"

	"github.com/hashicorp/raft"
)

// The Raft library starts to use its transport before raft.NewRaft returns, and so before r.raft is set. The
// transport's callbacks in this file are safe to call before r.raft is set, and return zero values until it is.

// replicatesTo reports whether this node is the leader of the given term, and has the server with the given ID in
// its configuration.
func (r *Raft) replicatesTo(term uint64, id raft.ServerID) bool {
	return r.hasStarted() && r.raft.State() == raft.Leader && r.raft.CurrentTerm() == term &&
		slices.ContainsFunc(r.servers(), func(s raft.Server) bool { return s.ID == id })
}

// commitIndex returns Raft's commit index, or 0 before Raft has started.
func (r *Raft) commitIndex() uint64 {
	if !r.hasStarted() {
		return 0
	}
	return r.raft.CommitIndex()
}

// latestServers returns the servers of the latest configuration, or nil before Raft has started.
func (r *Raft) latestServers() []raft.Server {
	if !r.hasStarted() {
		return nil
	}
	return r.servers()
}

// sendEarly overlaps the leader's append with those of the other voters. On a fast drive, that is not worth a message.
func (r *Raft) sendEarly(entries []*raft.Log) {
	if r.hasStarted() && r.latency.fastest() >= slowDriveAppend {
		r.transport.SendEarly(entries)
	}
}

// hasStarted reports whether r.raft is set.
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
