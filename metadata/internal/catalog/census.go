package catalog

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// garbageSample is how many entries of the garbage queue PartTallies reads at most, and how many of
// their parts.
const garbageSample = 4096

// PartTallies counts the parts of this node's copy that have chunks and are not garbage, in one
// snapshot. It reads the counters of the index and subtracts the oldest 4,096 queued parts, so its
// cost depends on neither the number of parts nor the length of the queue. Garbage beyond that
// sample counts as live, which can only make a safety check stricter.
//
// While the index is incomplete or damaged, it is ScanPartTallies.
func (r *Catalog) PartTallies(ctx context.Context) (tallies []layout.Tally, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		counts, err := indexedShapes(rows)
		if errors.Is(err, errIndexDamaged) || errors.Is(err, codec.ErrMalformed) || err == nil && counts == nil {
			counts, err = scanShapes(ctx, rows)
		}
		if err == nil {
			tallies, err = counts.list()
		}
		return err
	})
	return tallies, err
}

// ScanPartTallies is PartTallies from the primary rows. It is exact, and reads every part and the
// whole queue. Use it for decisions that cannot be undone.
func (r *Catalog) ScanPartTallies(ctx context.Context) (tallies []layout.Tally, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		counts, err := scanShapes(ctx, rows)
		if err == nil {
			tallies, err = counts.list()
		}
		return err
	})
	return tallies, err
}

// tallySet has tallies by the keys of their rows.
type tallySet map[string]*tally

func (c tallySet) of(s shape) *tally { return c.at(s.key()) }

// at returns the tally with a key, and adds an empty one if there is none.
func (c tallySet) at(key []byte) *tally {
	t := c[string(key)]
	if t == nil {
		t = &tally{}
		c[string(key)] = t
	}
	return t
}

// list returns the tallies of parts with chunks, in the order of their keys.
func (c tallySet) list() (tallies []layout.Tally, err error) {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		s, err := decodeShape([]byte(key))
		if err != nil {
			return nil, err
		}
		if t := c[key]; t.Count > 0 && len(s.Slots) > 0 {
			l := layout.Layout{Scheme: s.Scheme, Group: s.Group, Slots: s.Slots, Durable: s.Durable}
			tallies = append(tallies, layout.Tally{Layout: l, Parts: t.Count, Bytes: t.Bytes, ChunkBytes: t.ChunkBytes, Overhead: t.Overhead})
		}
	}
	return tallies, nil
}

// countersUsable reports whether the index is complete, and the last audit found no fault in it.
func countersUsable(rows pebble.Reader) (bool, error) {
	if complete, err := indexComplete(rows); !complete || err != nil {
		return false, err
	}
	var audit AuditResult
	_, err := getRow(rows, auditKey(), audit.code)
	return len(audit.IndexProblems) == 0, err
}

// indexedShapes returns the counters without the sample of garbage, or nil if they are not usable.
func indexedShapes(rows pebble.Reader) (tallySet, error) {
	if usable, err := countersUsable(rows); !usable || err != nil {
		return nil, err
	}
	counts := tallySet{}
	if err := eachShape(rows, func(s shape, t tally) { *counts.of(s) = t }); err != nil {
		return nil, err
	}
	return counts, sampleGarbage(rows, func(p *Part) error {
		t := counts.of(shapeOf(p.Layout))
		if t.subtract(tallyOf(p)); t.Count < 0 || t.Bytes < 0 || t.ChunkBytes < 0 || t.Count == 0 && *t != (tally{}) {
			return errIndexDamaged
		}
		return nil
	})
}

// sampleGarbage visits the part rows that the oldest entries of the queue give up, each at most once.
func sampleGarbage(rows pebble.Reader, visit func(*Part) error) error {
	entries, parts := 0, 0
	seen := map[layout.UploadID]bool{}
	return scan(rows, []byte{rowGarbage}, func(key, value []byte) error {
		if entries++; entries > garbageSample || parts == garbageSample {
			return errStop
		}
		var g Garbage
		if err := decodeGarbage(key, value, &g); err != nil || g.Part != nil || seen[g.Upload] {
			return err // an entry for one part has no part row
		}
		seen[g.Upload] = true
		return scanParts(rows, g.Upload, 0, g.Kept, false, func(value []byte) (more bool, err error) {
			var p Part
			if err := codec.Decode(value, p.code); err != nil {
				return false, err
			}
			parts++
			return parts < garbageSample, visit(&p)
		})
	})
}

// scanShapes counts the part rows that are not garbage.
func scanShapes(ctx context.Context, rows pebble.Reader) (tallySet, error) {
	discarded := map[layout.UploadID]PartSet{} // with the parts that are kept
	err := scan(rows, []byte{rowGarbage}, func(key, value []byte) error {
		var g Garbage
		if err := decodeGarbage(key, value, &g); err != nil {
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
	counts := tallySet{}
	return counts, scan(rows, []byte{rowPart}, func(key, value []byte) error {
		var id layout.UploadID
		var p Part
		if len(key) != 1+len(id)+2 {
			return codec.ErrMalformed
		}
		copy(id[:], key[1:])
		if err := codec.Decode(value, p.code); err != nil {
			return err
		}
		if kept, found := discarded[id]; !found || kept.Has(p.Number) {
			counts.of(shapeOf(p.Layout)).add(tallyOf(&p))
		}
		return ctx.Err()
	})
}
