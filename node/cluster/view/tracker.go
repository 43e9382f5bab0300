// Package view keeps a node's layout.View up to date. A View is a snapshot that says which nodes and drives are
// online and writable, and which drives belong to each placement group. It combines the local copy of the registry
// (the metadata store), gossip, and the node's own failed writes. Whether a node or drive is online is only a
// hint, which may affect speed but never safety (safety rule 8 in docs/design/architecture.md).
package view

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/holders"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Config holds the dependencies and settings of a Tracker.
type Config struct {
	Self     layout.NodeID
	Name     string
	Registry *metadata.Raft
	Gossip   *gossip.Cluster
	Peers    *peer.Client
	Attempts *object.Attempts
	Logger   *slog.Logger

	LocalDrive   func(layout.DriveID) (chunkstore.Store, bool) // returns an open drive of this node
	HasDrives    func() bool                                   // reports whether this node has an open drive
	ServingSince func() time.Time                              // returns when this node began to serve clients

	SmallPartLimit func() int
	PeerTLS        bool
}

// Tracker maintains the View of one node. It is safe for concurrent use.
type Tracker struct {
	together sync.Map // has a key [2]layout.NodeID for each pair that noteNamesakes has found

	Avoid      *object.Avoidance // drives that uploads avoid because a write failed
	AvoidReads *object.Avoidance // drives that reads avoid because a read failed or was slow
	Holders    *holders.Lookup   // finds the drives that hold a part's chunks, using the current View

	cfg      Config
	mu       sync.Mutex                       // serializes Refresh, so that an older View never replaces a newer one
	reports  map[layout.NodeID]receivedReport // guarded by mu
	lastBusy map[layout.DriveID]time.Time     // of avoided drives; guarded by mu
	steering layout.Steering                  // guarded by mu
	view     atomic.Pointer[layout.View]
	stale    chan struct{}
}

// NewTracker returns a Tracker with its first View.
func NewTracker(cfg Config) *Tracker {
	tr := &Tracker{
		cfg: cfg, reports: map[layout.NodeID]receivedReport{}, lastBusy: map[layout.DriveID]time.Time{}, stale: make(chan struct{}, 1),
	}
	tr.Avoid = object.NewAvoidance(tr.probeFunc(object.TrialWrite), tr.invalidate, cfg.Logger.With("for", "writing"))
	tr.AvoidReads = object.NewAvoidance(tr.probeFunc(object.TrialRead), nil, cfg.Logger.With("for", "reading"))
	tr.Holders = &holders.Lookup{View: tr.Current, Drive: tr.Drive, Links: cfg.Peers.Links(), Encrypted: cfg.PeerTLS}
	tr.Refresh()
	return tr
}

// Last returns the View that the last Refresh built. Its placement groups may be out of date; Current returns a
// View with the latest groups.
func (tr *Tracker) Last() *layout.View { return tr.view.Load() }

// viewInterval is the longest time between two refreshes, in case Run misses a change notification.
const viewInterval = time.Second

// Run refreshes the View until ctx ends. It does so whenever there is a change in gossip, in the set of avoided
// drives, or in the topology, which is the registry's list of nodes, drives and placement groups.
func (tr *Tracker) Run(ctx context.Context) error {
	for {
		version := tr.Refresh()
		select {
		case <-ctx.Done():
			return nil
		case <-tr.cfg.Gossip.Changed():
		case <-tr.cfg.Registry.TopologyChanged(version):
		case <-tr.stale:
		case <-tick.EndOf(viewInterval):
		}
	}
}

// invalidate asks Run to refresh the View. It does not block.
func (tr *Tracker) invalidate() {
	select {
	case tr.stale <- struct{}{}:
	default:
	}
}

// Refresh builds a new View from the local copy of the registry, gossip, and the drives that this node avoids. It
// returns the version of the topology that it used.
func (tr *Tracker) Refresh() uint64 {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	topology, version := tr.cfg.Registry.LocalTopology()
	v := &layout.View{
		Self:   tr.cfg.Self,
		Nodes:  make(map[layout.NodeID]layout.NodeState, len(topology.Members)),
		Drives: make(map[layout.DriveID]layout.DriveStatus, len(topology.Stores)),
		Groups: topology.Groups, Topology: version,
		Steering: tr.steering,
	}
	// CopyLimit is the size up to which a part is stored as full copies instead of being erasure-coded. The
	// setting SmallPartLimit can lower it from its default, layout.SmallPartSize. Ignore the setting before
	// cluster version 7, because until then the registry refuses erasure-coded parts of up to layout.SmallPartSize
	// bytes.
	if tr.cfg.Registry.Knows(metadata.Version7) {
		v.CopyLimit = int64(tr.cfg.SmallPartLimit())
	}
	live := make(map[layout.NodeID]gossip.Member)
	for _, m := range tr.cfg.Gossip.Members() {
		if m.Cluster == topology.Cluster {
			live[m.ID] = m
		}
	}
	tr.noteNamesakes(topology)
	for _, m := range topology.Members {
		_, alive := live[m.ID]
		v.Nodes[m.ID] = layout.NodeState{ID: m.ID, Name: m.Name, Zone: m.Zone, Alive: alive}
	}
	for _, s := range topology.Stores {
		avoidedFor, why := tr.avoidedFor(s.Node, s.ID)
		state, pace := observe(live[s.Node].DriveStatus(s.ID), tr.reports[s.Node].paceOf(s.ID), why, avoidedFor)
		v.Drives[s.ID] = layout.DriveStatus{
			ID: s.ID, Node: s.Node, Pace: pace,
			Alive: state != 0, Writable: state == gossip.DriveWritable, Full: state == gossip.DriveFull,
		}
	}
	tr.view.Store(v)
	return version
}

// observedState returns the state of a drive as this node sees it. The argument `state` is what the drive's node
// has announced through gossip. err is the error for which this node avoids writing to the drive, or nil. The zero
// state means that the drive is offline.
//
// A failed write overrides the announced state, because gossip may lag. A drive that is full or fenced (read-only
// after a failed fsync) can still be read, so it stays online. Any other error makes the drive count as offline.
func observedState(state gossip.DriveStatus, err error) gossip.DriveStatus {
	switch {
	case state == 0 || err == nil:
		return state
	case errors.Is(err, chunkstore.ErrFull):
		return gossip.DriveFull
	case errors.Is(err, chunkstore.ErrFenced):
		return gossip.DriveFenced
	}
	return 0
}

// Current returns the latest View, with the placement groups that the local copy of the registry has at this
// moment.
//
// Uploads rely on the groups being current. An upload first takes an attempt ID, and then calls Current to choose
// its drives. This order guarantees that the upload sees every change to a group that the local registry had
// applied when the ID was issued. The upload therefore never writes to a drive that had already been replaced by
// then.
func (tr *Tracker) Current() *layout.View {
	v := tr.view.Load()
	topology, version := tr.cfg.Registry.LocalTopology()
	if version == v.Topology {
		return v
	}
	fresh := *v
	fresh.Groups, fresh.Topology = topology.Groups, version
	return &fresh
}

// Drive returns the chunk store of the drive id: the drive itself if it is open on this node, and otherwise a
// client for the node that owns it.
func (tr *Tracker) Drive(id layout.DriveID) (chunkstore.Store, error) {
	if s, ours := tr.cfg.LocalDrive(id); ours {
		return s, nil
	}
	s, ok := tr.Current().Drives[id]
	if !ok {
		return nil, fmt.Errorf("drive %s is not known to this node yet: %w", id, chunkstore.ErrUnavailable)
	}
	return tr.cfg.Peers.Drive(s.Node, id), nil
}

// Ref returns the ID and name of a node. It takes the name from gossip, or else from the registry. The name is
// empty if the node is in neither.
func (tr *Tracker) Ref(id layout.NodeID) admin.NodeRef {
	if m, ok := tr.cfg.Gossip.Member(id); ok {
		return admin.NodeRef{ID: id, Name: m.Name}
	}
	return admin.NodeRef{ID: id, Name: tr.Current().Nodes[id].Name}
}

// Nodes returns the nodes that are expected to respond, sorted by name: this node, and every registered node that
// is online or is in the Raft configuration. It leaves out an offline non-voter whose drives are all marked dead,
// and the former identity of a node that has joined again with new drives.
func (tr *Tracker) Nodes() []admin.NodeRef {
	nodes := []admin.NodeRef{{ID: tr.cfg.Self, Name: tr.cfg.Name}}
	topology, _ := tr.cfg.Registry.LocalTopology()
	servers := tr.cfg.Registry.Status().Servers
	members, successors := metadata.Voting(servers, nil), tr.Successors(topology)
	for _, m := range topology.Members {
		_, alive := tr.cfg.Gossip.Member(m.ID)
		expected := successors[m.ID].IsZero() && slices.ContainsFunc(servers, func(s metadata.Server) bool {
			return s.Node == m.ID && (members.Votes(m.ID) || !allDrivesDead(topology, m.ID))
		})
		if m.ID != tr.cfg.Self && (alive || expected) {
			nodes = append(nodes, admin.NodeRef{ID: m.ID, Name: m.Name})
		}
	}
	slices.SortFunc(nodes, func(a, b admin.NodeRef) int { return cmp.Compare(a.Name, b.Name) })
	return nodes
}

// allDrivesDead reports whether a node has drives, and each is marked dead.
func allDrivesDead(t metadata.Topology, node layout.NodeID) (dead bool) {
	for _, s := range t.Stores {
		if s.Node != node {
			continue
		}
		if t.DriveState(s.ID).State != metadata.DriveDead {
			return false
		}
		dead = true
	}
	return dead
}

// probeFunc returns the function with which an object.Avoidance (a set of avoided drives) tests whether a drive
// works again. The function runs trial, a test read or write, on the drive with a new attempt ID.
func (tr *Tracker) probeFunc(trial func(context.Context, chunkstore.Store, layout.AttemptID) error) func(context.Context, layout.DriveID) error {
	return func(ctx context.Context, id layout.DriveID) error {
		drive, err := tr.Drive(id)
		if err != nil {
			return err
		}
		attempt, err := tr.cfg.Attempts.Next()
		if err != nil {
			return err
		}
		return trial(ctx, drive, attempt)
	}
}
