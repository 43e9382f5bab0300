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

// CorrectCount gives an upload the reference count that a scan of the primary rows found, and undoes what
// the wrong count did to the garbage queue. The index must confirm the count, so neither decides
// alone, and a command that a copy or delete has outdated is refused. A duplicate changes nothing.
type CorrectCount struct {
	Upload  layout.UploadID
	Objects uint64 // objects and noncurrent versions that reference it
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
		err = m.Put(objects.NamesKey(x.Upload), func(c *codec.Coder) { c.Uint(&count) })
	} else {
		err = m.Delete(objects.NamesKey(x.Upload))
	}
	if err != nil {
		return txn.Result{}, err
	}
	if count > 0 { // a count that was too low may have reached zero
		for _, key := range queued {
			err = errors.Join(err, m.Delete(key))
		}
		return txn.Result{}, err
	}
	if none, err := txn.Empty(m.Batch, objects.PartsPrefix(x.Upload)); err != nil || none || len(queued) > 0 {
		return txn.Result{}, err
	}
	return txn.Result{}, m.DiscardUpload(x.Upload) // one that was too high never did
}

// references returns how many objects the index has for the upload, and the keys of the garbage
// entries that give up all its parts.
func (x *CorrectCount) references(m *objects.Machine) (count uint64, queued [][]byte, err error) {
	err = txn.Scan(m.Batch, objects.ReferencesPrefix(x.Upload), func(key, _ []byte) error {
		_, row, ok := objects.SplitReferenceKey(key)
		if !ok || row[0] != txn.RowGarbage { // a malformed row may stand for an object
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

// Recount scans all rows, and corrects the reference counts that do not match their objects. It
// returns how many it corrected. It needs a complete index, and skips an upload that is copied or
// deleted during the scan.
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

// FindMiscounts returns the corrections for as many uploads as the row check can name. It does not
// use the index.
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

// mayLackObjects reports whether an object lacks parts, or a bucket's counters disagree with its objects.
// Parts that nothing references may then belong to a damaged or lost object row, which a backup can restore.
func (k *rowCheck) mayLackObjects() bool {
	for _, u := range k.uploads.tracked {
		if u.object != nil && u.object.Parts > u.parts {
			return true
		}
	}
	for bucket, said := range k.said {
		if held := k.held[bucket]; said.Objects != held.Objects || said.NoncurrentObjects != held.NoncurrentObjects {
			return true
		}
	}
	return false
}
