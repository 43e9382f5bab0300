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

// garbageSample limits how many entries of the garbage queue PartTallies reads, and also how many of their parts.
// The garbage queue lists deleted data whose chunks have not been freed yet.
const garbageSample = 4096

// PartTallies counts the live parts that have chunks, grouped by shape: their placement group, scheme, slots and
// durable chunks. It reads one snapshot of this node's copy of the registry.
//
// It takes the counters from the secondary index and subtracts the oldest 4,096 parts in the garbage queue, so its
// cost depends on neither the number of parts nor the length of the queue. Further garbage counts as live. That
// can only make the checks before a node stop, drain or scheme change stricter.
//
// While the index is incomplete or damaged, PartTallies scans all parts, as ScanPartTallies does.
func (r *Catalog) PartTallies(ctx context.Context) (tallies []layout.Tally, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		counts, err := indexedShapes(rows)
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

// CountersUsable reports whether the index is complete and the last audit, the periodic consistency check of the
// registry, found no error in it.
func CountersUsable(rows pebble.Reader) (bool, error) {
	if complete, err := objects.IndexComplete(rows); !complete || err != nil {
		return false, err
	}
	var audit AuditResult
	_, err := txn.GetRow(rows, AuditKey(), audit.Code)
	return len(audit.IndexProblems) == 0, err
}

// indexedShapes returns the counters of the index minus the parts that sampleGarbage visits. It returns nil if the
// counters are not usable.
func indexedShapes(rows pebble.Reader) (objects.TallySet, error) {
	if usable, err := CountersUsable(rows); !usable || err != nil {
		return nil, err
	}
	counts := objects.TallySet{}
	if err := objects.EachShape(rows, func(s objects.Shape, t objects.Tally) { *counts.Of(s) = t }); err != nil {
		return nil, err
	}
	return counts, sampleGarbage(rows, func(p *objects.Part) error {
		t := counts.Of(objects.ShapeOf(p.Layout))
		if t.Subtract(objects.TallyOf(p)); t.Count < 0 || t.Bytes < 0 || t.ChunkBytes < 0 || t.Count == 0 && *t != (objects.Tally{}) {
			return objects.ErrIndexDamaged
		}
		return nil
	})
}

// sampleGarbage visits the part rows that the oldest entries of the garbage queue will delete. It visits each row
// at most once.
func sampleGarbage(rows pebble.Reader, visit func(*objects.Part) error) error {
	entries, parts := 0, 0
	seen := map[layout.UploadID]bool{}
	return txn.Scan(rows, []byte{txn.RowGarbage}, func(key, value []byte) error {
		if entries++; entries > garbageSample || parts == garbageSample {
			return txn.ErrStop
		}
		var g objects.Garbage
		if err := objects.DecodeGarbage(key, value, &g); err != nil || g.Part != nil || seen[g.Upload] {
			return err // an entry for a single replaced part contains the part, whose row is gone
		}
		seen[g.Upload] = true
		return objects.ScanParts(rows, g.Upload, 0, g.Kept, false, func(value []byte) (more bool, err error) {
			var p objects.Part
			if err := codec.Decode(value, p.Code); err != nil {
				return false, err
			}
			parts++
			return parts < garbageSample, visit(&p)
		})
	})
}

// scanShapes counts the part rows that are not garbage.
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
