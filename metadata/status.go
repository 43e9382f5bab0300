package metadata

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Status describes one node's registry at one moment, from that node's own knowledge. The values may be out of
// date, and are not read atomically.
type Status struct {
	Node       layout.NodeID
	Generation Generation
	Leader     layout.NodeID // zero if no leader is known
	Role       string        // "leader", "follower", "candidate" or "shutdown"
	Term       uint64

	CommitIndex   uint64
	AppliedIndex  uint64 // the last entry that this node has applied
	LastIndex     uint64 // the last entry in this node's log
	SnapshotIndex uint64
	RegistryTime  layout.RegistryTime

	// LastContact is the time since this follower last heard from its leader. It is 0 on the leader, and -1 if
	// there was no contact yet.
	LastContact time.Duration

	// this node receives messages from the leader, but its own calls to the leader fail, so it cannot serve
	// clients
	CutOff bool
	// this node is the only voter and refuses client writes, because no other server has stored its latest entries
	Alone bool
	// normally 0; if this process has recently stalled so often that it should not lead, the duration of the
	// shortest of those stalls
	Slow   time.Duration
	Room   string // the free space for this node's registry: "enough", "low" or "none"
	Digest Digest // this node's latest hash of the registry's contents, which members compare; zero if there is none yet
	Audit  Audit

	// the directory of the mirror, a second copy of the registry on another local drive; "" if there is none
	Mirror      string
	MirrorFault error // why there is no mirror, although a drive is available for one

	// for how long the current write to this node's log has been running; 0 if there is none
	Appending time.Duration

	Servers []Server // the Raft configuration, sorted by node ID
	Failed  error    // why this node's registry is out of service, or nil
}

// Server is one member of Raft's configuration.
type Server struct {
	Node       layout.NodeID
	Generation Generation
	Voter      bool
	Backs      bool // the leader expects this server to hold a second copy of acknowledged writes; see secondcopy.go

	// LastContact is the time since the server last responded to a request for its term, and AppliedIndex is the
	// highest applied index that it has reported. They are -1 and 0 if this node is not the leader, or if the
	// server has never responded. In the entry for this node itself, LastContact is 0 and AppliedIndex is the
	// node's own applied index.
	LastContact  time.Duration
	AppliedIndex uint64
}

// Voting describes the servers for a count of their votes. A server is online if responded is nil, or true for its position.
func Voting(servers []Server, responded func(int) bool) safety.Members {
	members := make(safety.Members, len(servers))
	for i, s := range servers {
		members[i] = safety.Member{ID: s.Node, Voter: s.Voter, Online: responded == nil || responded(i)}
	}
	return members
}

// Leads reports whether this node believes that it is the leader. It is cheap and contacts no other node.
func (r *Raft) Leads() bool { return r.raft.State() == raft.Leader }

// Status returns the current state of this node's registry, from local information only.
func (r *Raft) Status() Status {
	_, leader := r.raft.LeaderWithID()
	s := Status{
		Node:         r.cfg.Node,
		Generation:   r.self.Generation,
		Leader:       codec.NodeOf(leader),
		Role:         strings.ToLower(r.raft.State().String()),
		Term:         r.raft.CurrentTerm(),
		CommitIndex:  r.raft.CommitIndex(),
		AppliedIndex: r.fsm.applied.load(),
		LastIndex:    r.raft.LastIndex(),
		RegistryTime: r.Now(),
		LastContact:  since(r.raft.LastContact()),
		CutOff:       r.cutOff(),
		Alone:        r.lacksSecondCopy(),
		Slow:         r.adaptive.slow(),
		Room:         r.space.now().String(),
		Digest:       r.fsm.digests.newest(),
		Audit:        r.fsm.digests.audits.status(),
		Appending:    r.latency.running(),
		Failed:       r.failure(),
	}
	s.Mirror, s.MirrorFault = r.mirrored()
	s.SnapshotIndex, _ = strconv.ParseUint(r.raft.Stats()["last_snapshot_index"], 10, 64)
	leads := r.raft.State() == raft.Leader
	if leads {
		s.LastContact = 0
	}
	holders := r.secondCopyServers()
	for _, server := range r.servers() {
		of := codec.ServerOf(server.ID)
		entry := Server{Node: of.Node, Generation: of.Generation, Voter: server.Suffrage == raft.Voter, LastContact: -1}
		entry.Backs = slices.Contains(holders, of)
		if entry.Node == r.cfg.Node {
			entry.LastContact, entry.AppliedIndex = 0, s.AppliedIndex
		} else if at, applied := r.contacts.last(of); leads {
			entry.LastContact, entry.AppliedIndex = since(at), applied
		}
		s.Servers = append(s.Servers, entry)
	}
	slices.SortFunc(s.Servers, func(a, b Server) int { return bytes.Compare(a.Node[:], b.Node[:]) })
	return s
}

// since returns the time since t, or -1 if t is zero.
func since(t time.Time) time.Duration {
	if t.IsZero() {
		return -1
	}
	return time.Since(t)
}

// Changes returns a counter that increases whenever this node has applied commands or restored a snapshot. While
// the counter stays the same, no bucket, object or other metadata has changed. The empty log entries that only
// advance the registry's clock do not increase it.
func (r *Raft) Changes() uint64 { return r.fsm.changes.Load() }

// Shortfalls returns a counter that increases whenever this node has applied a part record with a Shortfall, or has
// restored a snapshot.
func (r *Raft) Shortfalls() uint64 { return r.fsm.shortfalls.Load() }
