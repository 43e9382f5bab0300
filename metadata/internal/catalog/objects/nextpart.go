package objects

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// An append extends an object by adding a part to it. The part records of an object are stored under the ID of the
// upload that created the object, one row for each part. Objects that an append created have Appendable set. Other
// objects can be extended only under the conditions in nextPart.

// NextPart returns the number that a part must have to be appended to o. It is meant for an AppendObject command
// with the option AnyObject, which also extends objects that are not Appendable. NextPart returns ErrNotAppendable
// if no part can be added, in which case the caller must rewrite the whole object. The command repeats this check
// when it is applied.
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
	// Do not extend an object in a bucket that is being migrated, or an object that a migration or replication
	// wrote. Such an object has sync state (ObjectSync) beyond its change number. Migration and replication notice
	// a client's change only if it replaces the object, so they would miss an append.
	var b Bucket
	if _, err := txn.GetRow(rows, txn.BucketKey(o.Bucket), b.Code); err != nil || b.Migrating || o.ObjectSync != (ObjectSync{Changed: o.Changed}) {
		return 0, false, err
	}
	// A copy of an object references the same part records, so a new part would change every copy too.
	if shared, err := txn.GetRow(rows, RefCountKey(o.ID), func(c *codec.Coder) { c.Uint(new(uint64)) }); shared || err != nil {
		return 0, false, err
	}
	// If the upload was completed with only some of its parts, a garbage entry covers all of its other part
	// numbers. The garbage collector would therefore delete a new part.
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
	return int(last.Number) + 1, last.Size > 0, errors.Join(err, it.Close()) // the second result is false after an empty part, because only the last part of an object may be empty
}

// CheckNextPart checks that replication can append p to o, a version in a replica bucket. It writes nothing to the
// registry.
//
// nextPart refuses to extend objects that replication wrote, but that rule is meant only for clients.
// CheckNextPart bypasses it by clearing ObjectSync in its own copy of o.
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
