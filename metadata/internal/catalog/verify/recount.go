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

// CorrectCount is the command that fixes the reference count of an upload. Copies of an object share the parts of
// one upload, and the count says how many object versions do. When it reaches zero, the upload enters the garbage
// queue to be deleted. The command also undoes the effect that a wrong count had on that queue.
//
// Objects is the count that a scan of all objects found. The command is rejected unless the secondary index gives
// the same count. An error in only one of the two therefore cannot delete data, and a count that a concurrent copy
// or delete has made stale is not stored. A duplicate changes nothing.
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
	if count > 0 { // a count that was too low may have queued a live upload for deletion
		for _, key := range queued {
			err = errors.Join(err, m.Delete(key))
		}
		return txn.Result{}, err
	}
	if none, err := txn.Empty(m.Batch, objects.PartsPrefix(x.Upload)); err != nil || none || len(queued) > 0 {
		return txn.Result{}, err
	}
	return txn.Result{}, m.DiscardUpload(x.Upload) // a count that was too high kept the upload out of the queue
}

// references returns how many object versions reference the upload according to the index. It also returns the
// keys of the garbage entries that would delete the whole upload.
func (x *CorrectCount) references(m *objects.Machine) (count uint64, queued [][]byte, err error) {
	err = txn.Scan(m.Batch, objects.ReferencesPrefix(x.Upload), func(key, _ []byte) error {
		_, row, ok := objects.SplitReferenceKey(key)
		if !ok || row[0] != txn.RowGarbage { // count a malformed index row too, because it may be an object's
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

// Recount scans all rows, and corrects the reference counts that do not match the objects. It returns how many it
// corrected. It corrects nothing while the index is incomplete, and skips an upload that is copied or deleted
// during the scan.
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

// FindMiscounts returns corrections for wrong reference counts. It does not use the index. If very many are wrong,
// it returns only some, because the memory of a Checker is limited.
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

// mayLackObjects reports whether an object lacks parts, or a bucket's counters disagree with its objects. In that
// case, unreferenced parts may belong to an object whose row was damaged or lost. They must not be deleted,
// because a backup could restore that row.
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
