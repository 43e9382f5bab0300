// Package link implements the transport between Raft servers. It adds these guarantees to what
// hashicorp/raft requires:
//
//   - Only the addressed server, in the addressed generation, accepts a message.
//   - The term changes only in Raft's main loop.
//   - A voter does not learn of its demotion before that is committed.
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

// Config says who talks, over what, and what a transport asks of its server and tells
// it. Every field is required, unless it says otherwise. Raft begins to use its transport before it is ready itself,
// so the functions must be ready for that.
type Config struct {
	Self   codec.Owner
	Layer  Layer
	Logger hclog.Logger

	// Interval is the longest pause before a failed heartbeat is retried. A late one is
	// repeated after half of it.
	Interval time.Duration

	// Meet is called before anything is said to a server, or heard of it. With an error
	// nothing is.
	Meet func(codec.Server) error

	// Admitted is closed once this server may take part in elections and take entries.
	Admitted <-chan struct{}

	// Servers are those of the latest configuration here.
	Servers func() []raft.Server

	// Committed is the index up to which this server knows entries to be.
	Committed func() uint64

	// BringsUp reports whether this server leads a term, and has to bring a member up to date.
	BringsUp func(term uint64, member raft.ServerID) bool

	// Stuck reports whether this server's disk is, so that its log goes nowhere.
	Stuck func() bool

	// Tolerates reports whether the silence of a member in a term means nothing yet.
	Tolerates func(member raft.ServerID, term uint64) bool

	// InTerm does something if the stored term is this one, and keeps it meanwhile.
	InTerm func(term uint64, do func()) bool

	// Check returns an error for entries of a leader that must not be taken.
	Check func([]*raft.Log) error

	// Electable returns an error for a candidate, this server or another, that must get no
	// vote with a log that ends so. Optional.
	Electable func(lastIndex, lastTerm uint64) error

	// Heard hears of each word of another server in a term.
	Heard func(from raft.ServerID, term uint64)

	// Sending is called before a snapshot is sent, and its result afterwards. Optional.
	Sending func() (end func(sent bool))

	// Stored hears up to where a member has stored the log of this leader, and the term.
	Stored func(member raft.ServerID, index, term uint64)
}

// Layer carries connections between nodes. Close makes Accept return.
type Layer interface {
	Accept() (net.Conn, error)
	Close() error
	Dial(node layout.NodeID, timeout time.Duration) (net.Conn, error)
}

// CallTimeout is how long Raft waits for the answer to one message.
const CallTimeout = 3 * time.Second

// MaxEntries is how many entries Raft is to put into one message.
const MaxEntries = 64

// snapshotTimeoutScale is how many bytes of a snapshot the leader allows each
// CallTimeout for.
const snapshotTimeoutScale = 4 << 20
