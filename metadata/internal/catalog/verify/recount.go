package verify

import (
	"bytes"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// CorrectCount is the command that fixes the reference count of an upload. Parts are stored under the ID of the
// upload that wrote them, and copies of an object share the parts of the original's upload. The reference count is
// the number of object versions that share those parts. When the count reaches zero, the upload enters the garbage
// queue to be deleted. The command therefore also removes the upload from that queue if it is still referenced,
// and adds it to the queue if it is not.
//
// The correct count is determined in two independent ways. The proposer scans all objects, and puts its count in
// Objects. Apply counts the references in the registry's secondary index, which lists the rows that reference each
// upload. Apply rejects the command unless the two counts are equal, so an error in only one of the counts cannot
// cause data to be deleted. The counts also differ if an object was copied or deleted after the scan. Applying the
// command twice has the same effect as applying it once.
type CorrectCount struct {
	Upload  layout.UploadID
	Objects uint64 // current and noncurrent object versions that reference the upload
}

func (*CorrectCount) CommandKind() txn.Kind { return txn.KindRecount }
func (x *CorrectCount) Code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	c.Uint(&x.Objects)
}

func (x *CorrectCount) Apply(m *objects.Machine) (txn.Result, error) {
	count, queued, err := x.references(m)
	if err != nil {
		return txn.Result{}, err
	}
	if open, err := m.Has(objects.UploadKey(x.Upload)); err != nil || open || !m.IndexState.Complete || count != x.Objects {
		return txn.Refuse(txn.ErrInvalid), err
	}
	if count > 1 {
		err = m.Put(objects.RefCountKey(x.Upload), func(c *codec.Coder) { c.Uint(&count) })
	} else {
		err = m.Delete(objects.RefCountKey(x.Upload))
	}
	if err != nil {
		return txn.Result{}, err
	}
	if count > 0 { // the upload is in use, so remove any garbage entries that were added because its count was too low
		for _, key := range queued {
			err = errors.Join(err, m.Delete(key))
		}
		return txn.Result{}, err
	}
	if none, err := txn.Empty(m.Batch, objects.PartsPrefix(x.Upload)); err != nil || none || len(queued) > 0 {
		return txn.Result{}, err
	}
	return txn.Result{}, m.DiscardUpload(x.Upload) // the upload is unused, but was never queued for deletion because its count was too high
}

// references returns how many object versions reference the upload according to the secondary index. It also
// returns the keys of the entries in the garbage queue that would delete the whole upload.
func (x *CorrectCount) references(m *objects.Machine) (count uint64, queued [][]byte, err error) {
	err = txn.Scan(m.Batch, objects.ReferencesPrefix(x.Upload), func(key, _ []byte) error {
		_, row, ok := objects.SplitReferenceKey(key)
		if !ok || row[0] != txn.RowGarbage { // a malformed index entry is counted as a reference, because it may belong to an object
			count++
			return nil
		}
		var g objects.Garbage
		found, err := m.Get(row, g.Code)
		if found && g.Upload == x.Upload && g.Extent() == objects.GarbageWhole {
			queued = append(queued, bytes.Clone(row))
		}
		return err
	})
	return count, queued, err
}

// Recount scans the whole registry, and corrects the reference counts that do not match the objects. It returns
// how many counts it corrected. It corrects nothing while the secondary index is still being built. It skips an
// upload whose number of objects changes during the scan.
func (r *Catalog) Recount(ctx context.Context) (corrected int, err error) {
	wrong, err := txn.Query(ctx, r.db, func(rows pebble.Reader) ([]CorrectCount, error) { return FindMiscounts(ctx, rows) })
	if err != nil {
		return 0, err
	}
	for i := range wrong {
		if err := r.db.Do(ctx, &wrong[i]); err == nil {
			corrected++
		} else if !errors.Is(err, txn.ErrInvalid) {
			return corrected, err
		}
	}
	return corrected, nil
}

// FindMiscounts returns corrections for wrong reference counts. It counts references by reading the rows of the
// objects, and does not use the secondary index. If very many counts are wrong, it returns only some corrections,
// because the consistency check (Checker) examines only a limited number of uploads individually.
func FindMiscounts(ctx context.Context, rows pebble.Reader) (wrong []CorrectCount, err error) {
	source := func(prefix []byte, visit func(key, value []byte) error) error {
		return txn.Scan(rows, prefix, func(key, value []byte) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return visit(key, value)
		})
	}
	k, err := Checker{Source: source}.Run()
	if err != nil {
		return nil, err
	}
	mayFree := !k.mayLackObjects()
	for id, u := range k.uploads.tracked {
		discarded := k.uploads.isDiscarded(id)
		leaked := u.objects == 0 && u.parts > 0 && !discarded
		if u.open || u.listed != nil || leaked && !mayFree {
			continue
		}
		if leaked || u.miscounted() || u.objects > 0 && discarded {
			wrong = append(wrong, CorrectCount{id, u.objects})
		}
	}
	return wrong, nil
}

// mayLackObjects reports whether the row of some object may have been damaged or lost. There are two signs of
// that: an object has fewer parts than it should, or a bucket's object counters differ from the objects found.
// Parts that no object references may then belong to the damaged or lost object. Those parts must not be deleted,
// because the object could still be restored from a backup.
func (k *rowCheck) mayLackObjects() bool {
	for _, u := range k.uploads.tracked {
		if u.object != nil && u.object.Parts > u.parts {
			return true
		}
	}
	for bucket, stored := range k.stored {
		if actual := k.actual[bucket]; stored.Objects != actual.Objects || stored.NoncurrentObjects != actual.NoncurrentObjects {
			return true
		}
	}
	return false
}
