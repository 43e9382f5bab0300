package topology

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// AddStore registers a drive of a running node. Drives can also be registered with StartNode, but that records a
// restart of the node, which invalidates its uploads in progress. AddStore leaves those uploads valid. If the node
// has already registered the drive, nothing changes, so the call can be repeated.
func (r *Catalog) AddStore(ctx context.Context, s Store) error {
	return r.db.Do(ctx, &AddStore{Store: s})
}

// AddStore is the command that registers a drive. The drive gets the zone of its node.
type AddStore struct{ Store Store }

func (*AddStore) CommandKind() txn.Kind { return txn.KindAddStore }
func (x *AddStore) Code(c *codec.Coder) { x.Store.Code(c) }

func (x *AddStore) Apply(m *Machine) (txn.Result, error) {
	s := x.Store
	member, isMember := m.Members[s.Node]
	old, registered := m.Stores[s.ID]
	if !isMember || s.ID.IsZero() || registered && old.Node != s.Node {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if registered {
		return txn.Result{}, nil
	}
	s.Zone = member.Zone
	m.Stores[s.ID] = s
	m.Meta.TopologyVersion++
	// The leader avoids making a node a Raft voter if all of its drives are draining, out or dead. A new drive may
	// therefore make this node eligible.
	m.MembersChanged = true
	return txn.Result{}, m.Put(StoreKey(s.ID), s.Code)
}
