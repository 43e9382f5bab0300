package topology

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ResizeDrive changes the registered capacity of a drive, in bytes. It is a compare-and-swap: `from` is the
// capacity that the caller expects. If the registered capacity differs, ResizeDrive changes nothing and returns
// nil.
func (r *Catalog) ResizeDrive(ctx context.Context, drive layout.DriveID, from, to int64) error {
	return r.db.Do(ctx, &ResizeDrive{Drive: drive, From: from, To: to})
}

// ResizeDrive is the command that changes a drive's capacity. A command can appear in the log twice, because a
// node proposes it again if the outcome is unknown. The comparison with From keeps such a delayed duplicate from
// undoing a later change.
type ResizeDrive struct {
	Drive    layout.DriveID
	From, To int64
}

func (*ResizeDrive) CommandKind() txn.Kind { return txn.KindResizeDrive }
func (x *ResizeDrive) Code(c *codec.Coder) {
	c.Fixed(x.Drive[:])
	c.Size(&x.From)
	c.Size(&x.To)
}

func (x *ResizeDrive) Apply(m *Machine) (txn.Result, error) {
	s, known := m.Drives[x.Drive]
	if !known || x.To <= 0 {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if s.CapacityBytes != x.From {
		return txn.Result{}, nil
	}
	s.CapacityBytes = x.To
	m.Drives[s.ID] = s
	m.Meta.TopologyVersion++
	return txn.Result{}, m.Put(DriveKey(s.ID), s.Code)
}
