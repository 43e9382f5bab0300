package topology

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// AddDrive registers a drive of a running node. Drives can also be registered with StartNode, but that records a
// restart of the node, which invalidates its uploads in progress. AddDrive leaves those uploads valid. If the node
// has already registered the drive, nothing changes, so the call can be repeated.
func (r *Catalog) AddDrive(ctx context.Context, s Drive) error {
	return r.db.Do(ctx, &AddDrive{Store: s})
}

// AddDrive is the command that registers a drive. The drive gets the zone of its node.
type AddDrive struct{ Store Drive }

func (*AddDrive) CommandKind() txn.Kind { return txn.KindAddDrive }
func (x *AddDrive) Code(c *codec.Coder) { x.Store.Code(c) }

func (x *AddDrive) Apply(m *Machine) (txn.Result, error) {
	s := x.Store
	member, isMember := m.Members[s.Node]
	old, registered := m.Drives[s.ID]
	if !isMember || s.ID.IsZero() || registered && old.Node != s.Node {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if registered {
		return txn.Result{}, nil
	}
	s.Zone = member.Zone
	m.Drives[s.ID] = s
	m.Meta.TopologyVersion++
	// The leader avoids making a node a Raft voter if all of its drives are draining, out or dead. A new drive may
	// therefore make this node eligible.
	m.MembersChanged = true
	return txn.Result{}, m.Put(DriveKey(s.ID), s.Code)
}
