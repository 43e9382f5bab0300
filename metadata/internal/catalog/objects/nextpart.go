package objects

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// NextPart returns the part number to use in an AppendObject with AnyObject. It returns ErrNotAppendable if a part
// cannot be added to the object, in which case the caller must rewrite the object. The append command checks this
// again.
func (r *Catalog) NextPart(ctx context.Context, o Object) (layout.PartNumber, error) {
	var next int
	var ok bool
	err := r.db.Read(ctx, func(rows pebble.Reader) (err error) {
		next, ok, err = nextPart(rows, &o)
		return err
	})
	if err == nil && (!ok || next > int(layout.MaxPartNumber)) {
		err = txn.ErrNotAppendable
	}
	return layout.PartNumber(next), err
}

// nextPart returns the number that follows the object's last part, and reports whether a part can be added to the
// object.
func nextPart(rows pebble.Reader, o *Object) (next int, ok bool, err error) {
	if o.Appendable {
		return o.Parts, true, nil
	}
	// Migration and replication detect that a client has changed an object they wrote only if the object is
	// replaced, so such an object must not be extended.
	var b Bucket
	if _, err := txn.GetRow(rows, txn.BucketKey(o.Bucket), b.Code); err != nil || b.Migrating || o.ObjectSync != (ObjectSync{Changed: o.Changed}) {
		return 0, false, err
	}
	// Copies share the object's part rows, so a new part would change every copy too.
	if shared, err := txn.GetRow(rows, RefCountKey(o.ID), func(c *codec.Coder) { c.Uint(new(uint64)) }); shared || err != nil {
		return 0, false, err
	}
	// If the upload has unused parts in the garbage queue, the garbage collector would treat a new part as one of
	// them and delete it.
	if kept, err := keptParts(rows, o.ID); kept != nil || err != nil {
		return 0, false, err
	}
	it, err := rows.NewIter(&pebble.IterOptions{LowerBound: PartsPrefix(o.ID), UpperBound: txn.Successor(PartsPrefix(o.ID))})
	if err != nil {
		return 0, false, err
	}
	var last Part
	if it.Last() {
		err = codec.Decode(it.Value(), last.Code)
	}
	return int(last.Number) + 1, last.Size > 0, errors.Join(err, it.Close()) // an empty part must remain the last part
}

// CheckNextPart checks that p can be appended to o, a version in a replica bucket. It writes no rows.
func (m *Machine) CheckNextPart(o Object, p *Part) (txn.Result, error) {
	o.ObjectSync = ObjectSync{}
	next, grows, err := nextPart(m.Batch, &o)
	switch {
	case err != nil || !grows || next != int(p.Number):
		return txn.Refuse(txn.ErrNotAppendable), err
	case p.Size == 0 || !m.PartIsValid(p):
		return txn.Refuse(txn.ErrInvalid), nil
	case !m.AttemptMayCommit(p.Layout.Attempt):
		return txn.Refuse(txn.ErrAttemptFenced), nil
	case !m.ForgetMoved(&p.Layout):
		return txn.Refuse(txn.ErrSlotsMoved), nil
	}
	return txn.Result{}, nil
}
