package maintenance

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// RestoredPart describes a part whose data has been stored again from a backup.
type RestoredPart struct {
	objects.PartRef               // the part, and the attempt that its record references now
	ID              backuppart.ID // the content that was stored
	Layout          layout.Layout // the new attempt, with at least a write quorum of durable chunks
}

// RestorePart gives a part the layout of a new attempt, and changes nothing else in its record. Unlike Reencode, it
// accepts every layout that an upload may have, and leaves the rest to healing. It needs cluster version 10.
//
// It returns ErrPartChanged if the record is gone, or has another attempt or content. It returns ErrSlotsMoved if too
// many slots were reassigned during the write. After either error, the new attempt is not recorded and never will be.
func (r *Catalog) RestorePart(ctx context.Context, p RestoredPart) error {
	return objects.ProposeReplacement(ctx, r.db, &RestorePart{p}, p.PartRef, p.Layout.Attempt)
}

// RestorePart is the command that Catalog.RestorePart proposes. It detects a duplicate in the same way as WidenPart.
type RestorePart struct{ RestoredPart }

func (*RestorePart) CommandKind() txn.Kind { return txn.KindRestorePart }
func (x *RestorePart) Code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	codec.Uint(c, &x.Number, layout.MaxPartNumber)
	c.Fixed(x.Attempt[:])
	c.Fixed(x.ID[:])
	objects.CodeLayout(c, &x.Layout)
}

func (x *RestorePart) Apply(m *objects.Machine) (txn.Result, error) {
	var old objects.Part
	found, err := m.Get(objects.PartKey(x.Upload, x.Number), old.Code)
	if err != nil || found && old.Layout.Attempt == x.Layout.Attempt {
		return txn.Result{}, err
	}
	if superseded, err := m.Has(objects.AttemptKey(x.Layout.Attempt)); superseded || err != nil {
		return txn.Result{}, err
	}
	if !found || old.Layout.Attempt != x.Attempt || old.BackupRef(x.Upload).ID != x.ID {
		return txn.Refuse(txn.ErrPartChanged), nil
	}
	return x.replace(m, old)
}

// replace checks the new attempt as CommitPart does, and records it.
func (x *RestorePart) replace(m *objects.Machine, old objects.Part) (_ txn.Result, err error) {
	p := old
	p.Layout = x.Layout
	if old.Layout.Size == 0 || p.Layout.Size != old.Layout.Size || !m.PartIsValid(&p) {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if !m.AttemptMayCommit(p.Layout.Attempt) {
		return txn.Refuse(txn.ErrAttemptFenced), nil
	}
	if r, err := m.EarlierRefusal(p.Layout.Attempt); access.Refused(r, err) {
		return r, err
	}
	if !m.ForgetMoved(&p.Layout) {
		return m.RefuseAttempt(p.Layout.Attempt, txn.Refuse(txn.ErrSlotsMoved))
	}
	// An attempt of the old machines has no chunks to delete, and is fenced.
	if !layout.AwaitsData(m.Groups, old.Layout) {
		err = m.DiscardPart(x.Upload, old)
	}
	return txn.Result{}, errors.Join(err, m.PutNewPart(x.Upload, &p))
}
