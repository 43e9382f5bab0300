package topology

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ResizeStore changes the registered capacity of a drive, in bytes. It is a compare-and-swap: `from` is the
// capacity that the caller expects. If the registered capacity differs, ResizeStore changes nothing and returns
// nil.
func (r *Catalog) ResizeStore(ctx context.Context, store layout.StoreID, from, to int64) error {
	return r.db.Do(ctx, &ResizeStore{Store: store, From: from, To: to})
}

// ResizeStore is the command that changes a drive's capacity. A command can appear in the log twice, because a
// node proposes it again if the outcome is unknown. The comparison with From keeps such a delayed duplicate from
// undoing a later change.
type ResizeStore struct {
	Store    layout.StoreID
	From, To int64
}

func (*ResizeStore) CommandKind() txn.Kind { return txn.KindResizeStore }
func (x *ResizeStore) Code(c *codec.Coder) {
	c.Fixed(x.Store[:])
	c.Size(&x.From)
	c.Size(&x.To)
}

func (x *ResizeStore) Apply(m *Machine) (txn.Result, error) {
	s, known := m.Stores[x.Store]
	if !known || x.To <= 0 {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if s.CapacityBytes != x.From {
		return txn.Result{}, nil
	}
	s.CapacityBytes = x.To
	m.Stores[s.ID] = s
	m.Meta.TopologyVersion++
	return txn.Result{}, m.Put(StoreKey(s.ID), s.Code)
}
