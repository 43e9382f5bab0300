package objects

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// NextPart returns the part number for an AppendObject with AnyObject, or ErrNotAppendable if the
// object cannot grow in place. The command checks this again.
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

// nextPart returns the number after the object's last part, and whether the object can grow in place.
func nextPart(rows pebble.Reader, o *Object) (next int, ok bool, err error) {
	if o.Appendable {
		return o.Parts, true, nil
	}
	// Migration and replication notice that a client changed their copy only if it is replaced.
	var b Bucket
	if _, err := txn.GetRow(rows, txn.BucketKey(o.Bucket), b.Code); err != nil || b.Migrating || o.ObjectSync != (ObjectSync{Changed: o.Changed}) {
		return 0, false, err
	}
	// A new part would also become part of every copy.
	if shared, err := txn.GetRow(rows, NamesKey(o.ID), func(c *codec.Coder) { c.Uint(new(uint64)) }); shared || err != nil {
		return 0, false, err
	}
	// Garbage collection would take a new part for one that the upload left out.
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
	return int(last.Number) + 1, last.Size > 0, errors.Join(err, it.Close()) // only a last part may be empty
}

// CheckNextPart checks that a version of a replica can grow by a part, and writes nothing.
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
