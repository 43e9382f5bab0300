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
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/link"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// Generation counts the copies of the registry a node has had. The first is 1;
// a node that had to give one up takes the next, durably, before it opens an
// empty one. A generation that was given up never speaks again: it cannot keep
// what it promised.
type Generation = codec.Generation

// Peers is how this node's registry calls another node's. Requests and answers
// are opaque, versioned and bounded by MaxMessageSize; the other end passes
// them to the Handle method of the same name.
type Peers interface {
	Propose(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error)
	ReadIndex(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error)
	Term(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error)
}

// StreamLayer carries Raft's own connections. Close makes Accept return.
type StreamLayer interface {
	Accept() (net.Conn, error)
	Close() error
	Dial(node layout.NodeID, timeout time.Duration) (net.Conn, error)
}

// MaxMessageSize bounds a request or an answer of Peers, in bytes.
const MaxMessageSize = 8 << 20

// Defaults of what operators set.
const (
	DefaultTimeout                 = 5 * time.Second
	DefaultHeartbeatTimeout        = 400 * time.Millisecond
	DefaultSnapshotEntries  uint64 = 8192
)

// Config says how to run one node's registry. The zero value of every optional
// field is a working default; required fields are marked.
type Config struct {
	// Dir holds the log, the snapshots and the state. Required; made if absent.
	Dir string

	// Node names this node; its hex form is Raft's server ID and address.
	// Required.
	Node layout.NodeID

	// Generation counts the copies of the registry the node has had. A copy
	// that was lost or given up must never be followed by one of the same
	// generation. Default 1.
	Generation Generation

	// Existing says that Dir was formatted before: if its registry is gone,
	// that is ErrLost, and no empty one takes its place.
	Existing bool

	// Cluster is carried by every message between nodes; a message of another
	// cluster is refused. Required.
	Cluster layout.ClusterID

	// Peers and Raft reach the other nodes. Required. Close closes Raft.
	Peers Peers
	Raft  StreamLayer

	// Pledges keeps and asks for pledges. Default: none, and the cluster stays at the
	// version it has.
	Pledges Pledges

	// Timeout bounds how long one operation waits for an answer through
	// elections. Default DefaultTimeout.
	Timeout time.Duration

	// Busy, if set, reports whether the node has more work than it can do at once. An operation that times
	// out then starts its Timeout again, up to six times in all. It must not block.
	Busy func() bool

	// HeartbeatTimeout is how long a follower waits for its leader and a leader for a
	// majority, roughly (patience.go, libraryTimeout), and an election's own patience.
	// Default DefaultHeartbeatTimeout.
	HeartbeatTimeout time.Duration

	// CommitTimeout is how late a follower learns of a commit that no other
	// follows, unless it asks for a read index. Default 5ms.
	CommitTimeout time.Duration

	// SnapshotEntries is how many log entries make a snapshot worth while, and
	// SnapshotInterval how often that is looked at. A restart reads the entries
	// behind the last snapshot. Defaults DefaultSnapshotEntries, 5s.
	SnapshotEntries  uint64
	SnapshotInterval time.Duration

	// TrailingEntries stay in the log behind a snapshot, so that a follower
	// that was away for a moment needs no snapshot, and a node whose newest
	// snapshot is damaged can start from the one before. Default 10240.
	TrailingEntries uint64

	// CacheBytes limits the memory for rows that were read from disk. Default 64 MiB.
	CacheBytes int64

	// TickInterval is how often an idle leader records that time has passed, unless it is the
	// only member. Default 10s.
	TickInterval time.Duration

	// MembersInterval is how often the leader looks for a member to promote.
	// Default 1s.
	MembersInterval time.Duration

	// MarksInterval is how often this node writes down how far the other voters
	// are: what one of them acknowledged since, it may forget unnoticed. Default 10s.
	MarksInterval time.Duration

	// LowSpace is how much room in Dir counts as low, in bytes: space.go says
	// what follows. Default: a twentieth of the file system, 256 MiB at most.
	// SpaceInterval is how often the room is looked at. Default 1s.
	LowSpace      uint64
	SpaceInterval time.Duration

	// DigestInterval is how often all copies of the registry are audited and compared, at most.
	// Default 10m.
	DigestInterval time.Duration

	// Mirrors says where on other disks the registry may have a mirror. Default: nowhere.
	Mirrors Mirrors

	// Archive keeps the whole registry in one more file while this node is the only voter, so that
	// Salvage can open a file copy of the running node. Default: no archive.
	Archive bool

	// MirrorInterval is how often the mirror is looked after, but when something happens. Default 5s.
	MirrorInterval time.Duration

	// Observe, if set, hears how long it took to "commit" a command, to confirm a "read",
	// and to append to this node's "log"; it must not block.
	Observe func(do string, took time.Duration)

	// Displaced, if set, hears of each displaced chunk once this copy has its record. It must
	// not block.
	Displaced func(Displaced)

	// Now is the wall clock that dates versions and ends retention periods. Default: time.Now.
	Now func() time.Time

	// TrustClock ends a compliance retention at its date by Now, for the commands that this node
	// proposes, from Version8 on. Default: its whole period must also have passed in registry time.
	TrustClock bool

	// Logger receives all logs of the registry and of Raft. Default: discard.
	Logger *slog.Logger

	// elapsed is the monotonic clock behind registry time; tests replace it.
	elapsed func() time.Duration

	// fs has the files, and openLog opens that of the log: bbolt maps it into memory and
	// needs a real one. Tests replace both, for disks that fail or forget.
	fs      vfs.FS
	openLog func(path string, create bool) (journal.File, error)

	// mirrorFS and openMirrorLog are the same of mirrors. Default: fs and openLog.
	mirrorFS      vfs.FS
	openMirrorLog func(path string, create bool) (journal.File, error)

	// onStep is called before each step of a change of membership; tests make
	// the leader fail there.
	onStep func(memberChange, layout.NodeID)
}

// Format makes an empty registry in cfg.Dir, which is durable on return. If
// there is one it does nothing.
func Format(cfg Config) error {
	cfg.Existing = false
	if err := journal.Format(cfg.withDefaults().journal()); err != nil {
		return fmt.Errorf("format registry: %w", disk.OpenFault(err))
	}
	return nil
}

// owner is whose registry is meant.
func (c Config) owner() codec.Owner {
	return codec.Owner{Cluster: c.Cluster, Server: codec.Server{Node: c.Node, Generation: max(1, c.Generation)}}
}

// journal says where the log and the vote of this registry are.
func (c Config) journal() journal.Config {
	return journal.Config{Dir: c.Dir, Owner: c.owner(), Existing: c.Existing, FS: c.fs, OpenLog: c.openLog, Accept: checkEntry}
}

// rowsName is the directory of the rows, in that of the registry.
const rowsName = "state"

// observe reports something that began then and ends now.
func (r *Raft) observe(do string, began time.Time) {
	if r.cfg.Observe != nil {
		r.cfg.Observe(do, time.Since(began))
	}
}

// rows says where the rows of this registry are.
func (c Config) rows(fs vfs.FS, fail func(error)) snapshot.StateConfig {
	return snapshot.StateConfig{FS: fs, Dir: filepath.Join(c.Dir, rowsName), Log: c.Logger, CacheBytes: c.CacheBytes, Fail: fail, Follows: followsRows}
}

// snapshots says where its snapshots are.
func (c Config) snapshots() snapshot.StoreConfig {
	return snapshot.StoreConfig{FS: c.fs, Dir: filepath.Join(c.Dir, "snapshots"), Log: c.Logger, Patience: link.CallTimeout, Stalled: func() {}}
}

func (c Config) withDefaults() Config {
	c.Timeout = cmp.Or(c.Timeout, DefaultTimeout)
	c.HeartbeatTimeout = cmp.Or(c.HeartbeatTimeout, DefaultHeartbeatTimeout)
	c.CommitTimeout = cmp.Or(c.CommitTimeout, 5*time.Millisecond)
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, 5*time.Second)
	c.TickInterval = cmp.Or(c.TickInterval, 10*time.Second)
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
	if c.Pledges == nil {
		c.Pledges = noPledges{}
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

// validate reports everything wrong with c at once.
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
