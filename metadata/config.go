package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/link"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// Generation numbers the copies of the registry that a node has had, starting at 1. It is part of the Raft server
// ID. A node that discards its copy durably records the next generation before it opens an empty copy. The old
// generation must never take part in Raft again, because the node has forgotten the votes that it cast and the
// entries that it acknowledged as that generation.
type Generation = codec.Generation

// Peers sends requests to the registries of other nodes. Requests and responses are opaque, versioned, and at most
// MaxMessageSize bytes long. The receiving node passes each request to the matching method of Raft: HandlePropose,
// HandleReadIndex or HandleTerm.
type Peers interface {
	Propose(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error)
	ReadIndex(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error)
	Term(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error)
}

// StreamLayer provides the connections of the Raft library. Close must unblock Accept.
type StreamLayer interface {
	Accept() (net.Conn, error)
	Close() error
	Dial(node layout.NodeID, timeout time.Duration) (net.Conn, error)
}

// MaxMessageSize is the maximum size of a request or response of Peers, in bytes.
const MaxMessageSize = 8 << 20

// Defaults of the Config fields that operators can set.
const (
	DefaultTimeout                 = 5 * time.Second
	DefaultHeartbeatTimeout        = 400 * time.Millisecond
	DefaultSnapshotEntries  uint64 = 8192
)

// Config configures one node's registry. Required fields are marked. The zero value of every other field selects a
// working default.
type Config struct {
	// Dir holds the log, the snapshots and the rows (the state machine's key-value pairs). It is created if it
	// does not exist. Required.
	Dir string

	// Node is the ID of this node. Raft's server ID and address both consist of this ID in hexadecimal and the
	// Generation. Required.
	Node layout.NodeID

	// Generation numbers the copies of the registry that the node has had. After a copy was lost or discarded, the
	// next copy must have a higher generation. Default 1.
	Generation Generation

	// Existing states that a registry was created in Dir before. If that registry is missing, Open returns ErrLost
	// instead of creating an empty one.
	Existing bool

	// Cluster is the cluster ID. Every message between nodes carries it, and messages from other clusters are
	// rejected. Required.
	Cluster layout.ClusterID

	// Peers and Raft connect to the other nodes. Both are required. Closing the registry closes the StreamLayer.
	Peers Peers
	Raft  StreamLayer

	// MinimumVersions reads and raises the minimum versions of nodes, which must rise before the cluster version can. If
	// it is nil, the cluster version never rises.
	MinimumVersions MinimumVersions

	// Timeout limits how long one operation waits for its result, including any elections. It applies a second
	// time if the leader is being replaced. Default DefaultTimeout.
	Timeout time.Duration

	// Busy, if set, reports whether the node is overloaded. While the node is overloaded, an operation that times
	// out is retried, for up to about six times Timeout in total. Busy must not block.
	Busy func() bool

	// DriveBusy, if set, reports whether other I/O saturates the registry's drive, and the drive keeps completing that I/O.
	// The node then counts as overloaded, and a long write does not mean that the drive is faulty. It must not block.
	DriveBusy func() bool

	// HeartbeatTimeout is the election timeout. It is roughly how long a follower waits to hear from its leader,
	// how long a leader waits to hear from a majority, and how long a candidate waits for votes.
	// Raft.libraryTimeout shortens it slightly, and adaptiveTimeout extends it when messages are delayed. Default
	// DefaultHeartbeatTimeout.
	HeartbeatTimeout time.Duration

	// CommitTimeout limits how long the leader waits before it tells followers that an entry is committed. It
	// matters only on an idle cluster, because the messages that replicate later entries also carry the commit
	// index. A follower that requests the commit index for a linearizable read is told immediately. Default 5ms.
	CommitTimeout time.Duration

	// A snapshot is taken when the log has SnapshotEntries new entries, which is checked once per
	// SnapshotInterval. A restart reads all entries after the last snapshot. Defaults DefaultSnapshotEntries and
	// 5s.
	SnapshotEntries  uint64
	SnapshotInterval time.Duration

	// TrailingEntries is how many entries stay in the log after a snapshot has covered them. With these entries, a
	// follower that was briefly offline needs no snapshot, and a node whose newest snapshot is damaged can start
	// from the previous one. Default 10240.
	TrailingEntries uint64

	// CacheBytes limits the memory for rows that were read from disk. Default 64 MiB.
	CacheBytes int64

	// TickInterval is how often a leader appends an empty entry to advance registry time, the monotonic clock that
	// the log records. In a single-node cluster, no such entries are appended while the registry is idle. Default
	// 10s.
	TickInterval time.Duration

	// MembersInterval is how often the leader checks whether a member should be promoted, demoted or removed.
	// Default 1s.
	MembersInterval time.Duration

	// OutGrace returns how long a member whose drives are all out or dead must be offline before it no longer counts
	// towards the number of voters. Default 10m.
	OutGrace func() time.Duration

	// MarksInterval is how often this node saves the applied index and term of each other voter. These values,
	// called marks, reveal a voter whose directory was rolled back (see marks.go). They cannot reveal the loss of
	// entries that the voter acknowledged after the last save. Default 10s.
	MarksInterval time.Duration

	// LowSpace is the free space in Dir, in bytes, below which the node counts as low on space; see freespace.go
	// for the consequences. Default 5% of the file system, but at most 256 MiB. SpaceInterval is how often the
	// free space is checked. Default 1s.
	LowSpace      uint64
	SpaceInterval time.Duration

	// DigestInterval is the minimum time between two audits, in which all copies of the registry are checked and
	// compared. Default 10m.
	DigestInterval time.Duration

	// Mirrors lists the directories where the registry may keep a mirror, a second copy of its log, vote and
	// snapshots on another local drive. Default: no mirror.
	Mirrors Mirrors

	// Archive keeps the whole registry in one additional file while this node is the only voter. If Dir is copied
	// while the node is running, the copied files may be inconsistent with each other. Salvage can then recover
	// the registry from the archive. Default: no archive.
	Archive bool

	// MirrorInterval is how often the mirror is checked and updated. Events such as a mirror failure trigger a
	// check immediately. Default 5s.
	MirrorInterval time.Duration

	// Observe, if set, is called with the duration of each operation. Its first argument is "commit" for a
	// command, "read" for the wait before a linearizable read, or "log" for an append to this node's log. Observe
	// must not block.
	Observe func(do string, took time.Duration)

	// Displaced, if set, is called for each displaced chunk once this copy of the registry has applied the chunk's
	// part record. A chunk is displaced if its slot moved to another drive while the part was being uploaded. The
	// part record does not list such a chunk as durable, so the chunk needs healing. The function must not block.
	Displaced func(Displaced)

	// SteppedDown, if set, is called with the reason when this node gives up the leadership because of a problem
	// with its disk or network. It must not block.
	SteppedDown func(reason string)

	// Shortfall, if set, is called once this copy has applied the record of a new part: for each chunk that is not
	// durable, including the displaced ones, and if the part must be re-encoded. Records that arrive in a snapshot
	// are not applied, and cause one call of SnapshotInstalled instead. Neither function may block.
	Shortfall         func(Shortfall)
	SnapshotInstalled func()

	// Now is the wall clock. It provides the timestamps of object versions, and decides when their object lock
	// retention ends. Default: time.Now.
	Now func() time.Time

	// TrustClock lets an object lock retention in compliance mode end as soon as Now reaches its end date. By
	// default, the whole retention period must also have passed in registry time, which a wrong wall clock cannot
	// advance. TrustClock applies only to commands that this node proposes, and only if the cluster version is 8
	// or higher.
	TrustClock bool

	// Logger receives all logs of the registry and of Raft. Default: discard.
	Logger *slog.Logger

	// elapsed is the monotonic clock behind registry time; tests replace it.
	elapsed func() time.Duration

	// fs is the file system for all files except the log. openLog opens the log, which needs a real file because
	// bbolt maps it into memory. Tests replace both to simulate disk failures and lost writes.
	fs      vfs.FS
	openLog func(path string, create bool) (journal.File, error)

	// mirrorFS and openMirrorLog replace fs and openLog for the mirror. Default: fs and openLog.
	mirrorFS      vfs.FS
	openMirrorLog func(path string, create bool) (journal.File, error)

	// onStep is called before each step of a membership change. Tests use it to stop the leader at that step.
	onStep func(safety.StepKind, layout.NodeID)
}

// Format creates an empty registry in cfg.Dir, which is durable on return. It does nothing if a registry already
// exists there.
func Format(cfg Config) error {
	cfg.Existing = false
	if err := journal.Format(cfg.withDefaults().journal()); err != nil {
		return fmt.Errorf("format registry: %w", disk.OpenFault(err))
	}
	return nil
}

// owner returns the cluster and server that the registry belongs to.
func (c Config) owner() codec.Owner {
	return codec.Owner{Cluster: c.Cluster, Server: codec.Server{Node: c.Node, Generation: max(1, c.Generation)}}
}

// journal returns the configuration of the journal, which stores the Raft log, term and vote.
func (c Config) journal() journal.Config {
	return journal.Config{Dir: c.Dir, Owner: c.owner(), Existing: c.Existing, FS: c.fs, OpenLog: c.openLog, Accept: checkEntry}
}

// rowsName is the subdirectory of Config.Dir that holds the rows, the key-value pairs of the state machine.
const rowsName = "state"

// observe reports the duration of an operation to Config.Observe, given the operation's start time.
func (r *Raft) observe(do string, began time.Time) {
	if r.cfg.Observe != nil {
		r.cfg.Observe(do, time.Since(began))
	}
}

// rows returns the configuration of the database that stores the rows.
func (c Config) rows(fs vfs.FS, fail func(error)) snapshot.StateConfig {
	return snapshot.StateConfig{FS: fs, Dir: filepath.Join(c.Dir, rowsName), Log: c.Logger, CacheBytes: c.CacheBytes, Fail: fail, Follows: checkSnapshotRows}
}

// snapshots returns the configuration of the snapshot store.
func (c Config) snapshots() snapshot.StoreConfig {
	return snapshot.StoreConfig{FS: c.fs, Dir: filepath.Join(c.Dir, "snapshots"), Log: c.Logger, StallTimeout: link.CallTimeout, Stalled: func() {}}
}

func (c Config) withDefaults() Config {
	c.Timeout = cmp.Or(c.Timeout, DefaultTimeout)
	c.HeartbeatTimeout = cmp.Or(c.HeartbeatTimeout, DefaultHeartbeatTimeout)
	c.CommitTimeout = cmp.Or(c.CommitTimeout, 5*time.Millisecond)
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, 5*time.Second)
	c.TickInterval = cmp.Or(c.TickInterval, 10*time.Second)
	if c.OutGrace == nil {
		c.OutGrace = func() time.Duration { return 10 * time.Minute }
	}
	c.MembersInterval = cmp.Or(c.MembersInterval, time.Second)
	c.DigestInterval = cmp.Or(c.DigestInterval, 10*time.Minute)
	c.MarksInterval = cmp.Or(c.MarksInterval, 10*time.Second)
	c.SpaceInterval = cmp.Or(c.SpaceInterval, time.Second)
	c.MirrorInterval = cmp.Or(c.MirrorInterval, 5*time.Second)
	c.Generation = max(1, c.Generation)
	c.SnapshotEntries = cmp.Or(c.SnapshotEntries, DefaultSnapshotEntries)
	c.TrailingEntries = cmp.Or(c.TrailingEntries, 10240)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.SteppedDown == nil {
		c.SteppedDown = func(string) {}
	}
	if c.MinimumVersions == nil {
		c.MinimumVersions = fixedVersion{}
	}
	if c.fs == nil {
		c.fs = disk.LinkFS{FS: vfs.Default}
	}
	if c.openLog == nil {
		c.openLog = journal.OpenFile
	}
	if c.mirrorFS == nil {
		c.mirrorFS, c.openMirrorLog = c.fs, c.openLog
	}
	if c.elapsed == nil {
		start := time.Now()
		c.elapsed = func() time.Duration { return time.Since(start) }
	}
	return c
}

// validate returns an error that lists all missing required fields.
func (c Config) validate() error {
	var errs []error
	need := func(name string, ok bool) {
		if !ok {
			errs = append(errs, fmt.Errorf("%s is required", name))
		}
	}
	need("Dir", c.Dir != "")
	need("Node", !c.Node.IsZero())
	need("Cluster", !c.Cluster.IsZero())
	need("Peers", c.Peers != nil)
	need("Raft", c.Raft != nil)
	return errors.Join(errs...)
}
