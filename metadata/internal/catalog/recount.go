package catalog

import (
	"bytes"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// correctCount gives an upload the reference count that a scan of the primary rows found, and undoes what
// the wrong count did to the garbage queue. The index must confirm the count, so neither decides
// alone, and a command that a copy or delete has outdated is refused. A duplicate changes nothing.
type correctCount struct {
	Upload  layout.UploadID
	Objects uint64 // objects and noncurrent versions that reference it
}

func (*correctCount) kind() commandKind { return kindRecount }
func (x *correctCount) code(c *codec.Coder) {
	c.Fixed(x.Upload[:])
	c.Uint(&x.Objects)
}

func (x *correctCount) apply(m *Machine) (Result, error) {
	objects, queued, err := x.references(m)
	if err != nil {
		return Result{}, err
	}
	if open, err := m.has(uploadKey(x.Upload)); err != nil || open || !m.indexState.Complete || objects != x.Objects {
		return refuse(ErrInvalid), err
	}
	if objects > 1 {
		err = m.put(namesKey(x.Upload), func(c *codec.Coder) { c.Uint(&objects) })
	} else {
		err = m.delete(namesKey(x.Upload))
	}
	if err != nil {
		return Result{}, err
	}
	if objects > 0 { // a count that was too low may have reached zero
		for _, key := range queued {
			err = errors.Join(err, m.delete(key))
		}
		return Result{}, err
	}
	if none, err := empty(m.batch, partsPrefix(x.Upload)); err != nil || none || len(queued) > 0 {
		return Result{}, err
	}
	return Result{}, m.discardUpload(x.Upload) // one that was too high never did
}

// references returns how many objects the index has for the upload, and the keys of the garbage
// entries that give up all its parts.
func (x *correctCount) references(m *Machine) (objects uint64, queued [][]byte, err error) {
	err = scan(m.batch, referencesPrefix(x.Upload), func(key, _ []byte) error {
		_, row, ok := splitReferenceKey(key)
		if !ok || row[0] != rowGarbage { // a malformed row may stand for an object
			objects++
			return nil
		}
		var g Garbage
		found, err := m.get(row, g.code)
		if found && g.Upload == x.Upload && g.extent() == garbageWhole {
			queued = append(queued, bytes.Clone(row))
		}
		return err
	})
	return objects, queued, err
}

// Recount scans all rows, and corrects the reference counts that do not match their objects. It
// returns how many it corrected. It needs a complete index, and skips an upload that is copied or
// deleted during the scan.
func (r *Catalog) Recount(ctx context.Context) (corrected int, err error) {
	wrong, err := query(ctx, r, func(rows pebble.Reader) ([]correctCount, error) { return findMiscounts(ctx, rows) })
	if err != nil {
		return 0, err
	}
	for i := range wrong {
		if err := r.do(ctx, &wrong[i]); err == nil {
			corrected++
		} else if !errors.Is(err, ErrInvalid) {
			return corrected, err
		}
	}
	return corrected, nil
}

// findMiscounts returns the corrections for as many uploads as the row check can name. It does not
// use the index.
func findMiscounts(ctx context.Context, rows pebble.Reader) (wrong []correctCount, err error) {
	source := func(prefix []byte, visit func(key, value []byte) error) error {
		return scan(rows, prefix, func(key, value []byte) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return visit(key, value)
		})
	}
	k, err := checker{source: source}.run()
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
			wrong = append(wrong, correctCount{id, u.objects})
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
