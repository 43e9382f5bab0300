package objects

import (
	"context"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// This file finds the parts that a range request needs, without reading all part records of a large object. Each
// part record is a row, a key-value pair in Pebble, under the object's upload ID and the part number.

// PartSelection says which parts of an object a reader needs. If Nth is 0, it selects the parts that contain the
// Length bytes starting at Offset. Otherwise it selects the Nth part.
type PartSelection struct {
	Offset, Length int64
	// Nth counts the object's parts from 1. It can differ from the part number, because part numbers may have
	// gaps.
	Nth int
}

// PartRun is a sequence of consecutive parts of an object.
type PartRun struct {
	Parts  []Part
	Before int   // how many parts of the object precede Parts
	Offset int64 // the byte offset of Parts[0] in the object
}

// fewParts is the number of parts up to which reading all part rows is cheaper than caching their offsets.
const fewParts = 4

// VersionRun returns an object version and those of its part records that a range request needs. If id is "", it
// returns the current version. The callback `choose` receives the version and selects the parts. It must not
// block. For an object with few parts, VersionRun returns all parts without calling the callback. The returned run
// therefore contains all selected parts that exist, and may contain others.
func (r *Catalog) VersionRun(ctx context.Context, bucket, key string, id VersionID, choose func(*Object) PartSelection) (Object, PartRun, error) {
	var run PartRun
	o, err := r.versionWith(ctx, bucket, key, id, func(rows pebble.Reader, o *Object) (err error) {
		if o.Parts <= fewParts {
			run.Parts, err = ObjectParts(rows, o)
		} else {
			run, err = r.readRun(rows, o, choose(o))
		}
		return err
	})
	return o, run, err
}

// PartOffsets holds the part numbers of an object and the byte offset of each part. These values never change for
// a given upload ID, part count and size, so they can be cached. A part's layout, which says where its chunks are,
// can change, so it is not cached and is always read from the part's row.
type PartOffsets struct {
	numbers []layout.PartNumber
	starts  []int64 // the offset of each part, followed by the size of the object
}

const partOffsetBytes = 2 + 8

func offsetsOf(parts []Part) PartOffsets {
	x := PartOffsets{make([]layout.PartNumber, len(parts)), make([]int64, len(parts)+1)}
	for i := range parts {
		x.numbers[i], x.starts[i+1] = parts[i].Number, x.starts[i]+parts[i].Size
	}
	return x
}

// find returns the positions of the selected parts: from first up to, but not including, end.
func (x PartOffsets) find(s PartSelection) (first, end int) {
	count := len(x.numbers)
	if s.Nth != 0 {
		return min(max(s.Nth-1, 0), count), min(max(s.Nth, 0), count)
	}
	first, _ = slices.BinarySearch(x.starts[1:], s.Offset+1)
	end, _ = slices.BinarySearch(x.starts[:count], s.Offset+s.Length)
	return first, max(first, end)
}

// readRun reads the selected part rows. If the object's offsets are not cached yet, it reads all of its part rows
// and caches the offsets.
func (r *Catalog) readRun(rows pebble.Reader, o *Object, s PartSelection) (PartRun, error) {
	key := string(txn.Be64(txn.Be64(o.ID[:], uint64(o.Parts)), uint64(o.Size)))
	x, cached := r.offsets.Get(0, key)
	if !cached {
		parts, err := ObjectParts(rows, o)
		if err != nil {
			return PartRun{}, err
		}
		if x = offsetsOf(parts); x.starts[len(parts)] != o.Size {
			return PartRun{}, fmt.Errorf("object %q of %d bytes has parts of %d bytes", o.Key, o.Size, x.starts[len(parts)])
		}
		r.offsets.Add(0, key, x, len(parts)*partOffsetBytes)
		first, end := x.find(s)
		return PartRun{slices.Clone(parts[first:end]), first, x.starts[first]}, nil // cloned so that a slow download does not keep all parts in memory
	}
	first, end := x.find(s)
	run := PartRun{Before: first, Offset: x.starts[first]}
	if first == end {
		return run, nil
	}
	kept, err := keptParts(rows, o.ID)
	if err != nil {
		return run, err
	}
	run.Parts, err = AppendParts(make([]Part, 0, end-first), rows, o.ID, int(x.numbers[first]), kept, kept != nil, end-first)
	if err == nil && !x.describes(run, end) {
		err = fmt.Errorf("object %q: part records %d to %d are missing or have changed", o.Key, x.numbers[first], x.numbers[end-1])
	}
	return run, err
}

// describes reports whether run ends just before position end, and its part numbers and sizes match x.
func (x PartOffsets) describes(run PartRun, end int) bool {
	if run.Before+len(run.Parts) != end {
		return false
	}
	for i := range run.Parts {
		if p, at := &run.Parts[i], run.Before+i; p.Number != x.numbers[at] || p.Size != x.starts[at+1]-x.starts[at] {
			return false
		}
	}
	return true
}
