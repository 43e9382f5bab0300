package maintenance

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// garbageSample limits both the number of garbage queue entries that PartTallies reads, and the total number of
// part records that it reads for those entries. The garbage queue lists deleted data whose chunks have not been
// freed yet.
const garbageSample = 4096

// PartTallies counts the live (not deleted) parts that have chunks. It returns one tally, a count of parts and
// their bytes, for each shape. Parts have the same shape if they have the same placement group, scheme and slots,
// and their chunks are durable in the same slots. PartTallies reads one snapshot of this node's copy of the
// registry.
//
// The registry's secondary index keeps a tally for each shape, but those tallies include deleted parts until their
// chunks are freed. PartTallies subtracts only the oldest 4,096 parts in the garbage queue, so its cost depends on
// neither the number of parts nor the length of the queue. If the queue holds more parts, the rest are counted as
// live. That is harmless: the tallies are used to check whether a node stop, drain or scheme change is safe, and
// counting too many parts can only make those checks stricter.
//
// While the index is incomplete or damaged, PartTallies scans all parts, as ScanPartTallies does.
func (r *Catalog) PartTallies(ctx context.Context) (tallies []layout.Tally, err error) {
	return r.partTallies(ctx, garbageSample)
}

// partTallies is PartTallies with another limit than garbageSample.
func (r *Catalog) partTallies(ctx context.Context, garbageLimit int) (tallies []layout.Tally, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		counts, err := indexedShapes(ctx, rows, garbageLimit)
		if errors.Is(err, objects.ErrIndexDamaged) || errors.Is(err, codec.ErrMalformed) || err == nil && counts == nil {
			counts, err = scanShapes(ctx, rows)
		}
		if err == nil {
			tallies, err = counts.List()
		}
		return err
	})
	return tallies, err
}

// ScanPartTallies is like PartTallies, but does not use the index. It reads every part and the whole garbage
// queue, and is exact. Use it for decisions that cannot be undone.
func (r *Catalog) ScanPartTallies(ctx context.Context) (tallies []layout.Tally, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		counts, err := scanShapes(ctx, rows)
		if err == nil {
			tallies, err = counts.List()
		}
		return err
	})
	return tallies, err
}

// CountersUsable reports whether the counters in the secondary index can be trusted. They can if the index is
// complete, and the registry's last periodic consistency check (the audit) found no error in the index.
func CountersUsable(rows pebble.Reader) (bool, error) {
	if complete, err := objects.IndexComplete(rows); !complete || err != nil {
		return false, err
	}
	var audit AuditResult
	_, err := txn.GetRow(rows, AuditKey(), audit.Code)
	return len(audit.IndexProblems) == 0, err
}

// indexedShapes returns the tallies in the index minus the parts that sampleGarbage visits. It returns nil if
// CountersUsable is false.
func indexedShapes(ctx context.Context, rows pebble.Reader, garbageLimit int) (objects.TallySet, error) {
	if usable, err := CountersUsable(rows); !usable || err != nil {
		return nil, err
	}
	counts := objects.TallySet{}
	if err := objects.EachShape(rows, func(s objects.Shape, t objects.Tally) { *counts.Of(s) = t }); err != nil {
		return nil, err
	}
	return counts, sampleGarbage(rows, garbageLimit, func(p *objects.Part) error {
		t := counts.Of(objects.ShapeOf(p.Layout))
		if t.Subtract(objects.TallyOf(p)); t.Count < 0 || t.Bytes < 0 || t.ChunkBytes < 0 || t.Count == 0 && *t != (objects.Tally{}) {
			return objects.ErrIndexDamaged
		}
		return ctx.Err()
	})
}

// sampleGarbage visits the part records that the oldest entries of the garbage queue will delete. It visits each
// record at most once.
func sampleGarbage(rows pebble.Reader, limit int, visit func(*objects.Part) error) error {
	entries, parts := 0, 0
	seen := map[layout.UploadID]bool{}
	return txn.Scan(rows, []byte{txn.RowGarbage}, func(key, value []byte) error {
		if entries++; entries > limit || parts == limit {
			return txn.ErrStop
		}
		var g objects.Garbage
		if err := objects.DecodeGarbage(key, value, &g); err != nil || g.Part != nil || seen[g.Upload] {
			// An entry with g.Part set is for a replaced part. Skip it, because the part's record has moved into
			// the queue entry, and the index has already stopped counting the part.
			return err
		}
		seen[g.Upload] = true
		return objects.ScanParts(rows, g.Upload, 0, g.Kept, false, func(value []byte) (more bool, err error) {
			var p objects.Part
			if err := codec.Decode(value, p.Code); err != nil {
				return false, err
			}
			parts++
			return parts < limit, visit(&p)
		})
	})
}

// scanShapes counts the part records that are not garbage.
func scanShapes(ctx context.Context, rows pebble.Reader) (objects.TallySet, error) {
	discarded := map[layout.UploadID]objects.PartSet{} // for each upload in the queue, the parts that are still live
	err := txn.Scan(rows, []byte{txn.RowGarbage}, func(key, value []byte) error {
		var g objects.Garbage
		if err := objects.DecodeGarbage(key, value, &g); err != nil {
			return err
		}
		if g.Part == nil {
			discarded[g.Upload] = g.Kept
		}
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	counts := objects.TallySet{}
	return counts, txn.Scan(rows, []byte{txn.RowPart}, func(key, value []byte) error {
		var id layout.UploadID
		var p objects.Part
		if len(key) != 1+len(id)+2 {
			return codec.ErrMalformed
		}
		copy(id[:], key[1:])
		if err := codec.Decode(value, p.Code); err != nil {
			return err
		}
		if kept, found := discarded[id]; !found || kept.Has(p.Number) {
			counts.Of(objects.ShapeOf(p.Layout)).Add(objects.TallyOf(&p))
		}
		return ctx.Err()
	})
}
