package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster"
)

// viewInterval bounds how old a View can be if a signal is missed.
const viewInterval = time.Second

// watchView keeps the node's View fresh until ctx ends.
func (n *Node) watchView(ctx context.Context) error {
	for {
		version := n.refreshView()
		select {
		case <-ctx.Done():
			return nil
		case <-n.gossip.Changed():
		case <-n.registry.TopologyChanged(version):
		case <-n.viewStale:
		case <-tick.EndOf(viewInterval):
		}
	}
}

// staleView asks for a new View soon.
func (n *Node) staleView() {
	select {
	case n.viewStale <- struct{}{}:
	default:
	}
}

// refreshView makes a View of what the registry's local copy, gossip and this
// node's own experience say, and returns the version of the topology in it.
func (n *Node) refreshView() uint64 {
	n.viewMu.Lock()
	defer n.viewMu.Unlock()
	topology, version := n.registry.LocalTopology()
	v := &layout.View{
		Self:   n.id,
		Nodes:  make(map[layout.NodeID]layout.NodeState, len(topology.Members)),
		Stores: make(map[layout.StoreID]layout.StoreState, len(topology.Stores)),
		Groups: topology.Groups, Topology: version,
	}
	if n.registry.Knows(metadata.Version7) { // earlier versions refuse a small part that is re-encoded with the full scheme
		v.CopyLimit = int64(n.cfg.SmallPartLimit)
	}
	live := make(map[layout.NodeID]cluster.Member)
	for _, m := range n.gossip.Members() {
		if m.Cluster == topology.Cluster {
			live[m.ID] = m
		}
	}
	for _, m := range topology.Members {
		_, alive := live[m.ID]
		v.Nodes[m.ID] = layout.NodeState{ID: m.ID, Name: m.Name, Zone: m.Zone, Alive: alive}
	}
	for _, s := range topology.Stores {
		state := experienced(live[s.Node].StoreState(s.ID), n.avoid.Why(s.ID))
		v.Stores[s.ID] = layout.StoreState{
			ID: s.ID, Node: s.Node,
			Alive: state != 0, Writable: state == cluster.StoreWritable, Full: state == cluster.StoreFull,
		}
	}
	n.view.Store(v)
	return version
}

// experienced is the state of a store whose last write from here failed, if err is not
// nil. News of what is merely full or fenced may be on the way.
func experienced(state cluster.StoreState, err error) cluster.StoreState {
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

// currentView returns the newest View; before the first it is empty. Its groups
// are those of the registry's copy at this moment, so that whoever takes an
// attempt ID and then places by the View cannot use a slot that had changed hands.
func (n *Node) currentView() *layout.View {
	v := n.view.Load()
	if !n.isOpen() {
		return v
	}
	topology, version := n.registry.LocalTopology()
	if version == v.Topology {
		return v
	}
	fresh := *v
	fresh.Groups, fresh.Topology = topology.Groups, version
	return &fresh
}

// storeByID returns a store of this node or of another.
func (n *Node) storeByID(id layout.StoreID) (chunkstore.Store, error) {
	if s, ours := n.localStore(id); ours {
		return s, nil
	}
	s, ok := n.currentView().Stores[id]
	if !ok {
		return nil, fmt.Errorf("drive %s is not known to this node yet: %w", id, chunkstore.ErrUnavailable)
	}
	return n.peers.Store(s.Node, id), nil
}

// ref names a node as well as this node can.
func (n *Node) ref(id layout.NodeID) admin.NodeRef {
	if m, ok := n.gossip.Member(id); ok {
		return admin.NodeRef{ID: id, Name: m.Name}
	}
	return admin.NodeRef{ID: id, Name: n.currentView().Nodes[id].Name}
}
