// Package link implements the transport between Raft servers. It adds these guarantees to what hashicorp/raft
// requires:
//
//   - Only the addressed server accepts a message. A node that has discarded its Raft state counts as a different
//     server.
//   - A heartbeat with a newer term is handled in Raft's main loop, so that two goroutines never race to store a
//     term.
//   - A voter does not learn that it is being made a non-voter before that change is committed.
//   - No call blocks indefinitely on an offline member, an incomplete message or a stuck disk.
package link

import (
	"net"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Config holds the identity of this server, the network to use, and the callbacks through which a Transport
// queries and notifies the server. Every field is required unless it is marked as optional. Raft starts to use its
// transport before raft.NewRaft returns, so the callbacks must work before the Raft instance exists.
type Config struct {
	Self   codec.Owner
	Layer  Layer
	Logger hclog.Logger

	// Interval controls two delays. It is the longest pause before a failed heartbeat is retried. A heartbeat that
	// gets no response is sent again on another connection, but no sooner than Interval/2.
	Interval time.Duration

	// Meet is called for each connection to or from another server, before any Raft message is exchanged. If it
	// returns an error, the connection is not used.
	Meet func(codec.Server) error

	// Admitted is closed once this server may take part in elections and accept entries. Until then, incoming
	// requests and outgoing vote requests wait.
	Admitted <-chan struct{}

	// Servers returns the servers in this server's latest Raft configuration.
	Servers func() []raft.Server

	// Committed returns this server's commit index.
	Committed func() uint64

	// ReplicatesTo reports whether this server is the leader in the given term and has the member in its
	// configuration.
	ReplicatesTo func(term uint64, member raft.ServerID) bool

	// Stuck reports whether this server must send no heartbeats or entries, so that another server is elected.
	// Either an append to its log has been in progress for too long, or it has resigned as the leader.
	Stuck func() bool

	// MayCampaign returns an error if this server must not ask for pre-votes. It can still vote, and accept a
	// leadership transfer. MayCampaign is optional.
	MayCampaign func() error

	// Tolerates reports whether this server, as the leader in the given term, should still count a member as
	// responsive while a heartbeat response is outstanding. If so, the Transport reports the heartbeat to Raft as
	// successful, so that the leader does not step down when machines are merely slow.
	Tolerates func(member raft.ServerID, term uint64) bool

	// AllowForLoad, if set, returns the timeout to use in place of a given one for a message and its response.
	AllowForLoad func(time.Duration) time.Duration

	// InTerm calls `do` if the given term equals the stored term, and reports whether it made the call. The stored
	// term does not change while `do` runs.
	InTerm func(term uint64, do func()) bool

	// Check returns an error if entries from a leader must not be accepted.
	Check func([]*raft.Log) error

	// Electable returns an error if a candidate whose log ends with the given index and term must not get votes.
	// The candidate may be this server or another one. Electable is optional.
	Electable func(lastIndex, lastTerm uint64) error

	// Heard is called for each AppendEntries request from another server, and for each response to a heartbeat.
	Heard func(from raft.ServerID, term uint64)

	// Sending is called before a snapshot is sent to a member. The function that it returns, `end`, is called
	// after the transfer, and `sent` says whether the member accepted the snapshot. Sending is optional.
	Sending func() (end func(sent bool))

	// Stored is called on the leader when a member confirms that it has stored the log up to index. term is the
	// leader's term.
	Stored func(member raft.ServerID, index, term uint64)
}

// Layer provides the connections between nodes. Close must make a blocked Accept return.
type Layer interface {
	Accept() (net.Conn, error)
	Close() error
	Dial(node layout.NodeID, timeout time.Duration) (net.Conn, error)
}

// CallTimeout is how long Raft waits for the response to one request.
const CallTimeout = 3 * time.Second

// MaxEntries is the maximum number of entries that Raft should put in one request.
const MaxEntries = 64

// snapshotTimeoutScale sets the timeout for sending a snapshot, which is one CallTimeout for every
// snapshotTimeoutScale bytes.
const snapshotTimeoutScale = 4 << 20
