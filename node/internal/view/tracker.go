// Package view keeps a node's layout.View up to date: which nodes and drives are online and writable,
// and which drives the placement groups use. It combines the local copy of the registry, gossip, and
// the node's own failed requests. A View is a hint that affects only speed (safety rule 8).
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
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/holders"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer"
)

// Config is what a Tracker needs.
type Config struct {
	Self     layout.NodeID
	Name     string
	Registry *metadata.Raft
	Gossip   *cluster.Cluster
	Peers    *peer.Client
	Attempts *object.Attempts
	Logger   *slog.Logger

	LocalDrive   func(layout.StoreID) (chunkstore.Store, bool) // finds an open drive of this node
	HasDrives    func() bool                                   // reports whether this node has an open drive
	ServingSince func() time.Time                              // when this node began to serve clients

	SmallPartLimit int
	PeerTLS        bool
}

// Tracker keeps the View of one node. It is safe for concurrent use.
type Tracker struct {
	Avoid      *object.Avoidance // drives that failed a write
	AvoidReads *object.Avoidance // drives that failed a read, or were slow
	Holders    *holders.Lookup   // finds the drives of a part in the current View

	cfg   Config
	mu    sync.Mutex // keeps a slow Refresh from replacing a newer View
	view  atomic.Pointer[layout.View]
	stale chan struct{}
}

// NewTracker returns a Tracker with its first View.
func NewTracker(cfg Config) *Tracker {
	tr := &Tracker{cfg: cfg, stale: make(chan struct{}, 1)}
	tr.Avoid = object.NewAvoidance(tr.tryStore(object.TrialWrite), tr.invalidate, cfg.Logger.With("for", "writing"))
	tr.AvoidReads = object.NewAvoidance(tr.tryStore(object.TrialRead), nil, cfg.Logger.With("for", "reading"))
	tr.Holders = &holders.Lookup{View: tr.Current, Store: tr.Store, Links: cfg.Peers.Links(), Encrypted: cfg.PeerTLS}
	tr.Refresh()
	return tr
}

// Last returns the View of the last Refresh. Unlike that of Current, its groups may be out of date.
func (tr *Tracker) Last() *layout.View { return tr.view.Load() }

// viewInterval bounds how old a View can be if a signal is missed.
const viewInterval = time.Second

// Run keeps the node's View fresh until ctx ends.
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

// invalidate asks for a new View soon.
func (tr *Tracker) invalidate() {
	select {
	case tr.stale <- struct{}{}:
	default:
	}
}

// Refresh makes a View of what the registry's local copy, gossip and this
// node's own experience say, and returns the version of the topology in it.
func (tr *Tracker) Refresh() uint64 {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	topology, version := tr.cfg.Registry.LocalTopology()
	v := &layout.View{
		Self:   tr.cfg.Self,
		Nodes:  make(map[layout.NodeID]layout.NodeState, len(topology.Members)),
		Stores: make(map[layout.StoreID]layout.StoreState, len(topology.Stores)),
		Groups: topology.Groups, Topology: version,
	}
	if tr.cfg.Registry.Knows(metadata.Version7) { // earlier versions refuse a small part that is re-encoded with the full scheme
		v.CopyLimit = int64(tr.cfg.SmallPartLimit)
	}
	live := make(map[layout.NodeID]cluster.Member)
	for _, m := range tr.cfg.Gossip.Members() {
		if m.Cluster == topology.Cluster {
			live[m.ID] = m
		}
	}
	for _, m := range topology.Members {
		_, alive := live[m.ID]
		v.Nodes[m.ID] = layout.NodeState{ID: m.ID, Name: m.Name, Zone: m.Zone, Alive: alive}
	}
	for _, s := range topology.Stores {
		state := observedState(live[s.Node].StoreState(s.ID), tr.Avoid.Why(s.ID))
		v.Stores[s.ID] = layout.StoreState{
			ID: s.ID, Node: s.Node,
			Alive: state != 0, Writable: state == cluster.StoreWritable, Full: state == cluster.StoreFull,
		}
	}
	tr.view.Store(v)
	return version
}

// observedState is the state of a store whose last write from here failed, if err is not
// nil. News of what is merely full or fenced may be on the way.
func observedState(state cluster.StoreState, err error) cluster.StoreState {
	switch {
	case state == 0 || err == nil:
		return state
	case errors.Is(err, chunkstore.ErrFull):
		return cluster.StoreFull
	case errors.Is(err, chunkstore.ErrFenced):
		return cluster.StoreFenced
	}
	return 0
}

// Current returns the newest View; before the first it is empty. Its groups
// are those of the registry's copy at this moment, so that whoever takes an
// attempt ID and then places by the View cannot use a slot that had changed hands.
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

// Store returns a store of this node or of another.
func (tr *Tracker) Store(id layout.StoreID) (chunkstore.Store, error) {
	if s, ours := tr.cfg.LocalDrive(id); ours {
		return s, nil
	}
	s, ok := tr.Current().Stores[id]
	if !ok {
		return nil, fmt.Errorf("drive %s is not known to this node yet: %w", id, chunkstore.ErrUnavailable)
	}
	return tr.cfg.Peers.Store(s.Node, id), nil
}

// Ref names a node as well as this node can.
func (tr *Tracker) Ref(id layout.NodeID) admin.NodeRef {
	if m, ok := tr.cfg.Gossip.Member(id); ok {
		return admin.NodeRef{ID: id, Name: m.Name}
	}
	return admin.NodeRef{ID: id, Name: tr.Current().Nodes[id].Name}
}

// Nodes lists, by name, the nodes that run and the members of the registry that should.
func (tr *Tracker) Nodes() []admin.NodeRef {
	nodes := []admin.NodeRef{{ID: tr.cfg.Self, Name: tr.cfg.Name}}
	topology, _ := tr.cfg.Registry.LocalTopology()
	servers := tr.cfg.Registry.Status().Servers
	for _, m := range topology.Members {
		_, alive := tr.cfg.Gossip.Member(m.ID)
		if m.ID != tr.cfg.Self && (alive || slices.ContainsFunc(servers, func(s metadata.Server) bool { return s.Node == m.ID })) {
			nodes = append(nodes, admin.NodeRef{ID: m.ID, Name: m.Name})
		}
	}
	slices.SortFunc(nodes, func(a, b admin.NodeRef) int { return cmp.Compare(a.Name, b.Name) })
	return nodes
}

// tryStore returns a trial of stores that are being avoided.
func (tr *Tracker) tryStore(trial func(context.Context, chunkstore.Store, layout.AttemptID) error) func(context.Context, layout.StoreID) error {
	return func(ctx context.Context, id layout.StoreID) error {
		store, err := tr.Store(id)
		if err != nil {
			return err
		}
		attempt, err := tr.cfg.Attempts.Next()
		if err != nil {
			return err
		}
		return trial(ctx, store, attempt)
	}
}
